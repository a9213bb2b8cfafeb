package x509

import (
	"crypto/sha256"
	"os"
	"sync"
	_ "unsafe" // for go:linkname

	"golang.org/x/crypto/cryptobyte"
	"golang.org/x/crypto/cryptobyte/asn1"
)

// hostRoots is implemented in bindings/sockets.
//
//go:linkname hostRoots
func hostRoots() ([][]byte, error)

// loadSystemRoots returns the authorities that the host trusts, unless the job type's environment names others. The
// original looks for files that the sandbox doesn't have.
//
// A certificate is parsed only if a chain may lead to it, because there are about 150.
func loadSystemRoots() (*CertPool, error) {
	if os.Getenv(certFileEnv) != "" || os.Getenv(certDirEnv) != "" {
		return originalLoadSystemRoots()
	}
	certificates, err := hostRoots()
	if err != nil {
		return nil, err
	}
	pool := NewCertPool()
	for _, der := range certificates {
		if subject, ok := subjectOf(der); ok {
			parse := sync.OnceValues(func() (*Certificate, error) { return ParseCertificate(der) })
			pool.addCertFunc(sha256.Sum224(der), string(subject), parse, nil)
		}
	}
	return pool, nil
}

// subjectOf returns the RawSubject of a certificate. RFC 5280, section 4.1, has the order of the fields.
func subjectOf(der cryptobyte.String) (subject cryptobyte.String, ok bool) {
	var certificate, fields cryptobyte.String
	ok = der.ReadASN1(&certificate, asn1.SEQUENCE) &&
		certificate.ReadASN1(&fields, asn1.SEQUENCE) &&
		fields.SkipOptionalASN1(asn1.Tag(0).Constructed().ContextSpecific()) && // version
		fields.SkipASN1(asn1.INTEGER) && // serialNumber
		fields.SkipASN1(asn1.SEQUENCE) && // signature
		fields.SkipASN1(asn1.SEQUENCE) && // issuer
		fields.SkipASN1(asn1.SEQUENCE) && // validity
		fields.ReadASN1Element(&subject, asn1.SEQUENCE)
	return subject, ok
}
