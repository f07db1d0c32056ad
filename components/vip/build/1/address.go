package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"syscall"
	"time"

	"github.com/mdlayher/arp"
	"github.com/mdlayher/ethernet"
	"github.com/vishvananda/netlink"
)

// linkAddress is the virtual IP on a network interface.
type linkAddress struct {
	ip   netip.Addr
	link netlink.Link
	arp  *arp.Client
}

// openAddress selects the interface that has the host's own address.
func openAddress(ip, nodeIP netip.Addr) (*linkAddress, error) {
	all, err := netlink.AddrList(nil, netlink.FAMILY_V4)
	if err != nil {
		return nil, fmt.Errorf("list addresses: %w", err)
	}
	for _, a := range all {
		if !a.IP.Equal(nodeIP.AsSlice()) {
			continue
		}
		device, err := net.InterfaceByIndex(a.LinkIndex)
		if err != nil {
			return nil, err
		}
		client, err := arp.Dial(device)
		if err != nil {
			return nil, fmt.Errorf("open ARP socket on %s: %w", device.Name, err)
		}
		link, err := netlink.LinkByIndex(a.LinkIndex)
		return &linkAddress{ip: ip, link: link, arp: client}, err
	}
	return nil, fmt.Errorf("no interface has the address %s", nodeIP)
}

// single returns the address as a /32, so that it adds no route and is not chosen as a source address.
func (a *linkAddress) single() *net.IPNet { return netlink.NewIPNet(a.ip.AsSlice()) }

func (a *linkAddress) Hold(lifetime time.Duration) error {
	if err := netlink.AddrReplace(a.link, &netlink.Addr{IPNet: a.single(), ValidLft: int(lifetime.Seconds())}); err != nil {
		return fmt.Errorf("add %s: %w", a.ip, err)
	}
	// An ARP announcement is a request with the same sender and target address (RFC 5227, section 2.3).
	return a.broadcast(a.ip)
}

// Probe sends an ARP request without a sender address, which changes no neighbour's cache (RFC 5227, section 2.1.1).
func (a *linkAddress) Probe() error { return a.broadcast(netip.IPv4Unspecified()) }

func (a *linkAddress) broadcast(sender netip.Addr) error {
	packet, err := arp.NewPacket(arp.OperationRequest, a.arp.HardwareAddr(), sender, make(net.HardwareAddr, len(ethernet.Broadcast)), a.ip)
	if err == nil {
		err = a.arp.WriteTo(packet, ethernet.Broadcast)
	}
	if err != nil {
		return fmt.Errorf("send ARP request for %s: %w", a.ip, err)
	}
	return nil
}

// listen reports the ARP packets of other hosts that concern the address. It returns when the socket fails.
func (a *linkAddress) listen(observe func(sighting)) error {
	for {
		packet, _, err := a.arp.Read()
		if errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, ethernet.ErrInvalidVLAN) { // a malformed frame
			continue
		}
		if err != nil {
			return fmt.Errorf("receive ARP packets: %w", err)
		}
		observe(classify(packet, a.ip, a.arp.HardwareAddr()))
	}
}

// classify returns what a packet means to the host with the MAC address own.
func classify(p *arp.Packet, ip netip.Addr, own net.HardwareAddr) sighting {
	order := bytes.Compare(p.SenderHardwareAddr, own)
	switch request := p.Operation == arp.OperationRequest && p.TargetIP == ip; {
	case order == 0:
		return unrelated
	case p.SenderIP == ip && request:
		return announcement
	case p.SenderIP == ip, p.SenderIP.IsUnspecified() && request && order < 0:
		return objection
	}
	return unrelated
}

func (a *linkAddress) Remove() error {
	if err := netlink.AddrDel(a.link, &netlink.Addr{IPNet: a.single()}); err != nil && !errors.Is(err, syscall.EADDRNOTAVAIL) {
		return fmt.Errorf("remove %s: %w", a.ip, err)
	}
	return nil
}
