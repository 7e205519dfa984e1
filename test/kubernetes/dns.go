//go:build linux

package main

import (
	"context"
	"log"
	"net"
	"strings"
	"time"

	"github.com/miekg/dns"
)

// serveDNS stands in for CoreDNS until the process exits. It knows the names that the chart uses: POD.SERVICE of a headless Service.
func serveDNS() error {
	conn, err := net.ListenPacket("udp", controlPlane+":53")
	if err != nil {
		return err
	}
	go func() { log.Fatal("DNS: ", dns.ActivateAndServe(nil, conn, dns.HandlerFunc(answer))) }()
	return nil
}

func answer(w dns.ResponseWriter, query *dns.Msg) {
	question, reply := query.Question[0], new(dns.Msg).SetReply(query)
	reply.Authoritative, reply.RecursionAvailable = true, true
	switch ip, err := resolve(strings.ToLower(question.Name)); {
	case err != nil:
		log.Print("DNS: ", err)
		reply.Rcode = dns.RcodeServerFailure
	case ip == nil:
		reply.Rcode = dns.RcodeNameError
	case question.Qtype == dns.TypeA:
		reply.Answer = []dns.RR{&dns.A{Hdr: dns.RR_Header{Name: question.Name, Rrtype: dns.TypeA, Class: dns.ClassINET, Ttl: 5}, A: ip}}
	}
	_ = w.WriteMsg(reply) // the pod asks again
}

// resolve returns nil for a name that does not exist.
func resolve(name string) (net.IP, error) {
	local, isOurs := strings.CutSuffix(name, "."+namespace+".svc.cluster.local.")
	host, service, _ := strings.Cut(local, ".")
	if !isOurs {
		return nil, nil
	}
	var list struct {
		Items []struct {
			Endpoints []struct {
				Hostname   string
				Addresses  []net.IP
				Conditions struct{ Ready bool }
			}
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	err := get(ctx, "/apis/discovery.k8s.io/v1/namespaces/"+namespace+"/endpointslices?labelSelector=kubernetes.io/service-name="+service, &list)
	for _, slice := range list.Items {
		for _, e := range slice.Endpoints {
			if e.Hostname == host && e.Conditions.Ready {
				return e.Addresses[0], nil
			}
		}
	}
	return nil, err
}
