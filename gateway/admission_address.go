package gateway

import (
	"net/netip"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/gateway/internal/forwarded"
	"github.com/limpet-games/limpet/gateway/internal/metrics"
	"github.com/limpet-games/limpet/gateway/internal/ratelimit"
)

// sharedAddressAdvice precedes the flags of a limit that an address has reached. Trusting a relay that passes headers
// on unchanged would let clients choose their address.
const sharedAddressAdvice = "if it is a proxy or load balancer that reports clients' addresses, add it to --trusted-proxies; " +
	"if it is a hosting platform's, set --client-ip-header; " +
	"if it is Docker's bridge, use a network with IPv6 or --network host instead; if many players share it, raise "

// newAddressLimits creates the limits per client address. Trusted proxies are exempt: connections counted for a proxy
// belong to many clients that it does not name.
func newAddressLimits(cfg *Config, m *metrics.Set, log *zerolog.Logger) *ratelimit.Addresses {
	return ratelimit.NewAddresses(ratelimit.AddressConfig{
		Connections: cfg.Limits.AddressConnections,
		HTTP:        cfg.Limits.HTTP,
		Admits:      cfg.Limits.Admits,
		Handshakes:  cfg.Limits.AddressHandshakes,
		Exempt:      forwarded.Proxies(cfg.Proxies).Contains,
		Rejected:    func(limit string) { m.PerAddress.WithLabelValues(limit).Inc() },
		Warn: func(a netip.Addr, limit string) bool {
			line := log.Warn() // nil if sampled out
			line.Stringer("address", a).Str("what", limit).
				Msg("address reached its limit, rejecting clients: " + sharedAddressAdvice + flagFor(limit))
			return line != nil
		},
	})
}

// flagFor returns the flag that lifts a limit on addresses.
func flagFor(limit string) string {
	switch limit {
	case "handshakes":
		return "--address-handshakes"
	case "share":
		return "--max-connections"
	case "joins":
		return "--admits"
	case "pages":
		return "--max-http-connections"
	}
	return "--address-connections"
}
