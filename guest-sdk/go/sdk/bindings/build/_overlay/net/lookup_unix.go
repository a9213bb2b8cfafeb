// This file replaces a DNS client, which needs UDP and the files in /etc. It can go when Go can look up names through
// WASI.

package net

import (
	"context"
	"net/netip"
	_ "unsafe" // for go:linkname
)

// hostLookup is implemented in bindings/sockets. It returns no addresses if the name doesn't exist.
//
//go:linkname hostLookup
func hostLookup(ctx context.Context, name string) ([]netip.Addr, error)

const (
	errOnlyAddresses = unsupportedError("a jobq handler can only look up addresses: connect to the server's own name")
	errOwnResolver   = unsupportedError("jobq resolves a handler's names itself: remove Resolver.Dial")
)

func (r *Resolver) lookupIP(ctx context.Context, network, host string) ([]IPAddr, error) {
	if r != nil && r.Dial != nil {
		return nil, newDNSError(errOwnResolver, host, "")
	}
	found, err := hostLookup(ctx, host)
	if err != nil {
		return nil, newDNSError(mapErr(err), host, "")
	}
	var addresses []IPAddr
	version := ipVersion(network)
	for _, address := range found {
		if version == 0 || address.Is4() == (version == '4') {
			addresses = append(addresses, IPAddr{IP: address.AsSlice()})
		}
	}
	if len(addresses) == 0 {
		return nil, newDNSError(errNoSuchHost, host, "")
	}
	return addresses, nil
}

func (r *Resolver) lookupHost(ctx context.Context, host string) ([]string, error) {
	found, err := r.lookupIP(ctx, "ip", host)
	var addresses []string
	for _, address := range found {
		addresses = append(addresses, address.String())
	}
	return addresses, err
}

func lookupProtocol(_ context.Context, name string) (int, error) {
	return lookupProtocolMap(name)
}

func (*Resolver) lookupPort(_ context.Context, network, service string) (int, error) {
	return lookupPortMap(network, service)
}

func (*Resolver) lookupCNAME(_ context.Context, name string) (string, error) {
	return "", newDNSError(errOnlyAddresses, name, "")
}

func (*Resolver) lookupSRV(_ context.Context, _, _, name string) (string, []*SRV, error) {
	return "", nil, newDNSError(errOnlyAddresses, name, "")
}

func (*Resolver) lookupMX(_ context.Context, name string) ([]*MX, error) {
	return nil, newDNSError(errOnlyAddresses, name, "")
}

func (*Resolver) lookupNS(_ context.Context, name string) ([]*NS, error) {
	return nil, newDNSError(errOnlyAddresses, name, "")
}

func (*Resolver) lookupTXT(_ context.Context, name string) ([]string, error) {
	return nil, newDNSError(errOnlyAddresses, name, "")
}

func (*Resolver) lookupAddr(_ context.Context, address string) ([]string, error) {
	return nil, newDNSError(errOnlyAddresses, address, "")
}
