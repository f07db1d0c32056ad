package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/miekg/dns"
	"github.com/spf13/pflag"
	"github.com/vishvananda/netlink"
)

// curl's exit codes (curl(1), EXIT CODES).
const (
	curlNoName    status = 6
	curlNoConnect status = 7
	curlTimeout   status = 28
)

// transfer is what curl was asked for. Times are in seconds.
type transfer struct {
	url, method, data, output, format, from string
	headers                                 []string
	include, insecure                       bool
	connect, most                           float64
}

// curl asks one URL. Like curl it follows no redirect, and an answer of any status is a success.
func curl(args []string) error {
	t, err := newTransfer(args)
	if err != nil {
		return err
	}
	request, err := http.NewRequest(t.method, t.url, strings.NewReader(t.data))
	if err != nil {
		return err
	}
	for _, h := range t.headers {
		name, value, _ := strings.Cut(h, ":")
		request.Header.Set(name, strings.TrimSpace(value))
	}
	answer, err := t.client().Do(request)
	if err != nil {
		return curlStatus(err, t.format)
	}
	defer answer.Body.Close()
	return t.print(answer)
}

func newTransfer(args []string) (transfer, error) {
	var t transfer
	flags := pflag.NewFlagSet("curl", pflag.ContinueOnError)
	for _, ignored := range []struct{ name, short string }{{"globoff", "g"}, {"disable", "q"}, {"silent", "s"}, {"show-error", "S"}, {"verbose", "v"}} {
		flags.BoolP(ignored.name, ignored.short, false, "changes nothing here")
	}
	head := flags.BoolP("head", "I", false, "ask for headers")
	flags.BoolVarP(&t.include, "include", "i", false, "print headers, too")
	flags.BoolVarP(&t.insecure, "insecure", "k", false, "accept any certificate")
	flags.StringVarP(&t.method, "request", "X", "", "method")
	flags.StringArrayVarP(&t.headers, "header", "H", nil, "header")
	flags.StringVarP(&t.data, "data", "d", "", "request body, sent with POST by default")
	flags.StringVarP(&t.output, "output", "o", "/dev/stdout", "file")
	flags.StringVarP(&t.format, "write-out", "w", "", "text to print after the response; %{http_code} expands to the HTTP status code")
	flags.StringVar(&t.from, "interface", "", "own address")
	flags.Float64Var(&t.connect, "connect-timeout", 300, "seconds")
	flags.Float64VarP(&t.most, "max-time", "m", 0, "seconds; 0: no limit")
	err := flags.Parse(args)
	t.url = flags.Arg(0)
	if !strings.Contains(t.url, "://") {
		t.url = "http://" + t.url
	}
	switch {
	case t.method != "":
	case *head:
		t.method = http.MethodHead
	case t.data != "":
		t.method = http.MethodPost
	default:
		t.method = http.MethodGet
	}
	t.include = t.include || *head
	return t, err
}

func (t transfer) print(answer *http.Response) error {
	out := os.Stdout
	if t.output != "/dev/stdout" {
		var err error
		if out, err = os.Create(t.output); err != nil {
			return err
		}
		defer out.Close()
	}
	if t.include {
		fmt.Fprintf(out, "%s %s\r\n", answer.Proto, answer.Status)
		if err := answer.Header.Write(out); err != nil {
			return err
		}
		fmt.Fprint(out, "\r\n")
	}
	if _, err := io.Copy(out, answer.Body); err != nil {
		return curlStatus(err, "")
	}
	fmt.Print(writeOut(t.format, answer.StatusCode))
	return nil
}

func seconds(n float64) time.Duration { return time.Duration(n * float64(time.Second)) }

func (t transfer) client() *http.Client {
	dialer := &net.Dialer{Timeout: seconds(t.connect)}
	if t.from != "" {
		dialer.LocalAddr = &net.TCPAddr{IP: net.ParseIP(t.from)}
	}
	return &http.Client{
		Timeout:       seconds(t.most),
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Transport: &http.Transport{
			DialContext: dialer.DialContext, DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: t.insecure},
		},
	}
}

func writeOut(format string, code int) string {
	return strings.NewReplacer("%{http_code}", fmt.Sprintf("%03d", code), `\n`, "\n").Replace(format)
}

// curlStatus says why there is no answer, in words and as curl's exit code.
func curlStatus(err error, format string) error {
	fmt.Print(writeOut(format, 0))
	code := curlNoConnect
	if _, ok := errors.AsType[*net.DNSError](err); ok {
		code = curlNoName
	} else if e, ok := errors.AsType[net.Error](err); ok && e.Timeout() {
		code = curlTimeout
	}
	fmt.Fprintf(os.Stderr, "curl: (%d) %v\n", code, err)
	return code
}

// wget is wget [-q] [-O FILE] [-T SECONDS] [--post-data=TEXT] URL.
func wget(args []string) error {
	flags := pflag.NewFlagSet("wget", pflag.ContinueOnError)
	_ = flags.BoolP("quiet", "q", false, "changes nothing here")
	output, most := flags.StringP("output-document", "O", "index.html", "file to save the response in, or - for standard output"), flags.Float64P("timeout", "T", 900, "seconds")
	data := flags.String("post-data", "", "request body, sent with POST")
	if err := flags.Parse(args); err != nil {
		return err
	}
	out := []string{fmt.Sprint("--max-time=", *most), "--data=" + *data, flags.Arg(0)}
	if *output != "-" {
		out = append(out, "--output="+*output)
	}
	return curl(out)
}

// nc sends its input, and prints what is answered until nothing comes for as long as -w says.
func nc(args []string) error {
	flags := pflag.NewFlagSet("nc", pflag.ContinueOnError)
	verbose, udp := flags.BoolP("verbose", "v", false, "print a message when the connection succeeds"), flags.BoolP("udp", "u", false, "UDP")
	_ = flags.BoolP("tcp", "t", true, "TCP")
	wait, port := flags.Float64P("wait", "w", 0, "seconds; 0: no limit"), flags.IntP("port", "p", 0, "own port")
	packets := flags.IntP("packets", "W", 0, "number of packets to receive before exiting (0 means no limit)")
	if err := flags.Parse(args); err != nil {
		return err
	}
	network, dialer := "tcp", net.Dialer{Timeout: seconds(*wait), LocalAddr: &net.TCPAddr{Port: *port}}
	if *udp {
		network, dialer.LocalAddr = "udp", &net.UDPAddr{Port: *port}
	}
	conn, err := dialer.Dial(network, net.JoinHostPort(flags.Arg(0), flags.Arg(1)))
	if err != nil {
		return err
	}
	defer conn.Close()
	if *verbose {
		fmt.Fprintf(os.Stderr, "Connection to %s %s port [%s/*] succeeded!\n", flags.Arg(0), flags.Arg(1), network)
	}
	go io.Copy(conn, os.Stdin)
	buffer := make([]byte, 1<<16)
	for received := 0; *packets == 0 || received < *packets; received++ {
		if *wait > 0 {
			_ = conn.SetReadDeadline(time.Now().Add(seconds(*wait)))
		}
		n, err := conn.Read(buffer)
		os.Stdout.Write(buffer[:n])
		if late, ok := errors.AsType[net.Error](err); errors.Is(err, io.EOF) || ok && late.Timeout() {
			return nil
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// query is what dig was asked for.
type query struct {
	names  []string // the first that has answers counts
	kind   uint16
	server string
	short  bool
	client dns.Client
}

// dig is dig [@SERVER] [-p PORT] [-x] [+short] [+tcp] [+search] NAME [TYPE]; it prints answers alone, as with +noall +answer.
func dig(args []string) error {
	q, err := newQuery(args)
	if err != nil {
		return err
	}
	for _, name := range q.names {
		answer, _, err := q.client.Exchange(new(dns.Msg).SetQuestion(dns.Fqdn(name), q.kind), q.server)
		if err != nil {
			return err
		}
		for _, record := range answer.Answer {
			text := record.String()
			if q.short {
				text = strings.TrimPrefix(text, record.Header().String())
			}
			fmt.Println(text)
		}
		if len(answer.Answer) > 0 {
			break
		}
	}
	return nil
}

func newQuery(args []string) (q query, err error) {
	config, err := dns.ClientConfigFromFile("/etc/resolv.conf")
	if err != nil {
		return q, err
	}
	q = query{kind: dns.TypeA, client: dns.Client{Timeout: 5 * time.Second}}
	search, reverse := false, false
	for i := 0; i < len(args); i++ {
		switch arg := args[i]; {
		case arg == "+short":
			q.short = true
		case arg == "+search":
			search = true
		case arg == "+tcp":
			q.client.Net = "tcp"
		case arg[0] == '+': // +notcp, +noall and +answer are as it is
		case arg[0] == '@':
			config.Servers = []string{arg[1:]}
		case arg == "-x":
			reverse = true
		case arg == "-p" && i+1 < len(args):
			i++
			config.Port = args[i]
		case dns.StringToType[arg] != 0:
			q.kind = dns.StringToType[arg]
		default:
			q.names = append(q.names, arg)
		}
	}
	if len(q.names) != 1 {
		return q, errors.New("give one name")
	}
	q.server = net.JoinHostPort(config.Servers[0], config.Port)
	switch {
	case reverse:
		q.kind = dns.TypePTR
		q.names[0], err = dns.ReverseAddr(q.names[0])
	case search:
		q.names = config.NameList(q.names[0])
	}
	return q, err
}

// getent is getent hosts NAME.
func getent(args []string) error {
	if len(args) != 2 || args[0] != "hosts" {
		return errors.New("usage: getent hosts NAME")
	}
	addresses, err := net.DefaultResolver.LookupHost(context.Background(), args[1])
	if err != nil {
		return status(2)
	}
	fmt.Printf("%-15s %s\n", addresses[0], args[1])
	return nil
}

// ip is ip link add NAME type dummy.
func ip(args []string) error {
	if len(args) != 5 || !slices.Equal(args[:2], []string{"link", "add"}) || !slices.Equal(args[3:], []string{"type", "dummy"}) {
		return errors.New("usage: ip link add NAME type dummy")
	}
	err := netlink.LinkAdd(&netlink.Dummy{LinkAttrs: netlink.LinkAttrs{Name: args[2]}})
	if errors.Is(err, syscall.EPERM) {
		return errors.New("RTNETLINK answers: Operation not permitted") // iproute2's words, which a test looks for
	}
	return err
}

// nslookup is nslookup NAME.
func nslookup(args []string) error {
	if len(args) != 1 {
		return errors.New("usage: nslookup NAME")
	}
	addresses, err := net.DefaultResolver.LookupHost(context.Background(), args[0])
	for _, a := range addresses {
		fmt.Printf("Name: %s\nAddress: %s\n", args[0], a)
	}
	return err
}
