//go:build wasip1

package transport

import (
	"crypto/tls"
	"net/http"
	"net/url"
	"strings"
)

// checkSettings fails if the transport or the request asks for something that the host can't do.
func (r route) checkSettings(request *http.Request) error {
	switch {
	case r.proxy != nil:
		return unsupported("a proxy of the handler's own", "remove Transport.Proxy or the variables HTTP_PROXY and "+
			"HTTPS_PROXY, and set `proxy` under `[http]` in jobq.toml")
	case request.Host != "" && !sameHost(request.Host, request.URL):
		return unsupported("a Request.Host that differs from the URL", "jobq sends the host that it has checked")
	case request.Header.Get("Upgrade") != "":
		return unsupported("upgrading a connection, as for a WebSocket,", "run the job in an external worker")
	case request.URL.Scheme == "https":
		return checkTLS(r.transport, request.URL.Hostname())
	}
	if protocols := r.transport.Protocols; protocols != nil && protocols.UnencryptedHTTP2() && !protocols.HTTP1() {
		return unsupported("HTTP/2 without TLS", "allow HTTP/1 in Transport.Protocols")
	}
	return nil
}

// sameHost says whether the value of a Host header names the server of target.
func sameHost(host string, target *url.URL) bool {
	defaultPort := ":80"
	if target.Scheme == "https" {
		defaultPort = ":443"
	}
	return strings.EqualFold(strings.TrimSuffix(host, defaultPort), strings.TrimSuffix(target.Host, defaultPort))
}

// checkTLS accepts what the host does anyway: TLS 1.2 or 1.3, with a certificate for hostname from an authority it
// trusts.
func checkTLS(transport *http.Transport, hostname string) error {
	const (
		addAuthority = "jobq always verifies certificates; to trust another authority, set SSL_CERT_FILE for the daemon"
		remove       = "jobq makes the TLS connection; remove the setting, or run the job in an external worker"
	)
	if transport.DialTLSContext != nil || transport.DialTLS != nil {
		return unsupported("a custom TLS dialer", remove)
	}
	config := transport.TLSClientConfig
	if config == nil {
		return nil
	}
	for _, setting := range []struct {
		isSet        bool
		name, remedy string
	}{
		{config.InsecureSkipVerify, "InsecureSkipVerify", addAuthority},
		{config.RootCAs != nil, "RootCAs", addAuthority},
		{len(config.Certificates) > 0, "Certificates", remove},
		{config.GetClientCertificate != nil, "GetClientCertificate", remove},
		{config.VerifyPeerCertificate != nil, "VerifyPeerCertificate", remove},
		{config.VerifyConnection != nil, "VerifyConnection", remove},
		{config.ServerName != "" && !strings.EqualFold(config.ServerName, hostname), "ServerName", remove},
		{config.MinVersion > tls.VersionTLS12, "MinVersion above TLS 1.2", remove},
		{config.MaxVersion != 0 && config.MaxVersion < tls.VersionTLS13, "MaxVersion below TLS 1.3", remove},
		{len(config.CipherSuites) > 0, "CipherSuites", remove},
		{len(config.CurvePreferences) > 0, "CurvePreferences", remove},
		{config.EncryptedClientHelloConfigList != nil, "EncryptedClientHelloConfigList", remove},
		{config.KeyLogWriter != nil, "KeyLogWriter", remove},
		{config.Time != nil, "Time", remove},
	} {
		if setting.isSet {
			return unsupported("tls.Config."+setting.name, setting.remedy)
		}
	}
	return nil
}
