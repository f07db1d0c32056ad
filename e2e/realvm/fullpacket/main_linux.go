// Command fullpacket tests that IPv4 packets as large as a pod's MTU cross the pod network without fragmentation.
//
//	fullpacket          echo UDP datagrams on port 8080
//	fullpacket ADDRESS  send one datagram that fills the MTU, wait for its echo, and print the MTU
package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"syscall"
	"time"
)

const (
	port    = "8080"
	headers = 20 + 8 // IPv4 and UDP
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "fullpacket:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	config := net.ListenConfig{Control: forbidFragments}
	address := ":0"
	if len(args) == 0 {
		address = ":" + port
	}
	conn, err := config.ListenPacket(context.Background(), "udp4", address)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	if len(args) == 0 {
		return echo(conn)
	}
	return send(conn, args[0])
}

func forbidFragments(_, _ string, raw syscall.RawConn) error {
	var set error
	err := raw.Control(func(fd uintptr) {
		set = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_IP, syscall.IP_MTU_DISCOVER, syscall.IP_PMTUDISC_DO)
	})
	return errors.Join(err, set)
}

func echo(conn net.PacketConn) error {
	buffer := make([]byte, 1<<16)
	for {
		n, from, err := conn.ReadFrom(buffer)
		if err != nil {
			return err
		}
		if _, err := conn.WriteTo(buffer[:n], from); err != nil {
			fmt.Fprintln(os.Stderr, err)
		}
	}
}

func send(conn net.PacketConn, host string) error {
	device, err := net.InterfaceByName("eth0")
	if err != nil {
		return err
	}
	to, err := net.ResolveUDPAddr("udp4", net.JoinHostPort(host, port))
	if err != nil {
		return err
	}
	sent, got := bytes.Repeat([]byte{'x'}, device.MTU-headers), make([]byte, 1<<16)
	if _, err := conn.WriteTo(sent, to); err != nil {
		return err
	}
	if err := conn.SetReadDeadline(time.Now().Add(10 * time.Second)); err != nil {
		return err
	}
	n, _, err := conn.ReadFrom(got)
	if err != nil {
		return err
	}
	if !bytes.Equal(got[:n], sent) {
		return fmt.Errorf("sent %d bytes, but the echo of %d bytes differs", len(sent), n)
	}
	fmt.Println(device.MTU)
	return nil
}
