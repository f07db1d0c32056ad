package main

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"syscall"
	"time"

	"github.com/mdlayher/arp"
	"github.com/mdlayher/ethernet"
	"github.com/vishvananda/netlink"
)

// announceEvery is the interval of gratuitous ARP. Repeating it corrects neighbours that missed a takeover.
const announceEvery = time.Second

// linkAddress is the virtual IP on a network interface.
type linkAddress struct {
	ip        netip.Addr
	link      netlink.Link
	arp       *arp.Client
	announced time.Time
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
	if time.Since(a.announced) < announceEvery {
		return nil
	}
	// An ARP announcement is a request with the same sender and target address (RFC 5227, section 2.3).
	packet, err := arp.NewPacket(arp.OperationRequest, a.arp.HardwareAddr(), a.ip, make(net.HardwareAddr, len(ethernet.Broadcast)), a.ip)
	if err == nil {
		err = a.arp.WriteTo(packet, ethernet.Broadcast)
	}
	if err != nil {
		return fmt.Errorf("announce %s: %w", a.ip, err)
	}
	a.announced = time.Now()
	return nil
}

func (a *linkAddress) Remove() error {
	a.announced = time.Time{}
	if err := netlink.AddrDel(a.link, &netlink.Addr{IPNet: a.single()}); err != nil && !errors.Is(err, syscall.EADDRNOTAVAIL) {
		return fmt.Errorf("remove %s: %w", a.ip, err)
	}
	return nil
}
