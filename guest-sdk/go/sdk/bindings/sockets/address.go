//go:build wasip1

package sockets

import (
	"encoding/binary"
	"net/netip"

	wasi "plugin.local/jobq/bindings/wasi_sockets_network"
)

func toSocketAddress(address netip.AddrPort) wasi.IpSocketAddress {
	if address.Addr().Is4() {
		bytes := address.Addr().As4()
		v4 := wasi.Ipv4Address{F0: bytes[0], F1: bytes[1], F2: bytes[2], F3: bytes[3]}
		return wasi.MakeIpSocketAddressIpv4(wasi.Ipv4SocketAddress{Port: address.Port(), Address: v4})
	}
	bytes := address.Addr().As16()
	group := func(index int) uint16 { return binary.BigEndian.Uint16(bytes[2*index:]) }
	v6 := wasi.Ipv6Address{
		F0: group(0), F1: group(1), F2: group(2), F3: group(3), F4: group(4), F5: group(5), F6: group(6), F7: group(7),
	}
	return wasi.MakeIpSocketAddressIpv6(wasi.Ipv6SocketAddress{Port: address.Port(), Address: v6})
}

func fromSocketAddress(address wasi.IpSocketAddress) netip.AddrPort {
	if address.Tag() == wasi.IpSocketAddress_Ipv4 {
		return netip.AddrPortFrom(fromV4(address.Ipv4().Address), address.Ipv4().Port)
	}
	return netip.AddrPortFrom(fromV6(address.Ipv6().Address), address.Ipv6().Port)
}

func fromAddress(address wasi.IpAddress) netip.Addr {
	if address.Tag() == wasi.IpAddress_Ipv4 {
		return fromV4(address.Ipv4())
	}
	return fromV6(address.Ipv6())
}

func fromV4(v4 wasi.Ipv4Address) netip.Addr {
	return netip.AddrFrom4([4]byte{v4.F0, v4.F1, v4.F2, v4.F3})
}

func fromV6(v6 wasi.Ipv6Address) netip.Addr {
	var bytes [16]byte
	for index, group := range []uint16{v6.F0, v6.F1, v6.F2, v6.F3, v6.F4, v6.F5, v6.F6, v6.F7} {
		binary.BigEndian.PutUint16(bytes[2*index:], group)
	}
	return netip.AddrFrom16(bytes)
}
