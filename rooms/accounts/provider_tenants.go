package accounts

import (
	"fmt"
	"strings"

	"github.com/coreos/go-oidc/v3/oidc"
)

// tenantPlaceholder is in the issuer that Microsoft announces at "common" and "organizations". Each ID token has the
// issuer of its user's own tenant.
const tenantPlaceholder = "{tenantid}"

// issuerOf returns the issuer that a provider's configuration announces.
func issuerOf(p *oidc.Provider) string {
	var announced struct {
		Issuer string `json:"issuer"`
	}
	_ = p.Claims(&announced) // the library has decoded it before
	return announced.Issuer
}

// matchIssuer reports whether an issuer is the announced one, and returns the segment that takes the placeholder's place.
func matchIssuer(announced, issuer string) (tenant string, ok bool) {
	before, after, hasTenants := strings.Cut(announced, "/"+tenantPlaceholder)
	if !hasTenants {
		return "", issuer == announced
	}
	rest, hasStart := strings.CutPrefix(issuer, before+"/")
	tenant, hasEnd := strings.CutSuffix(rest, after)
	return tenant, hasStart && hasEnd && tenant != "" && !strings.Contains(tenant, "/")
}

// tenantSubject checks the issuer of a tenant's token, and returns a subject that no other tenant can have.
func tenantSubject(announced string, id *oidc.IDToken) (string, error) {
	var claims struct {
		Tenant string `json:"tid"`
	}
	if tenant, ok := matchIssuer(announced, id.Issuer); !ok || id.Claims(&claims) != nil || tenant != claims.Tenant {
		return "", fmt.Errorf("the ID token has the issuer %.200q, which is not that of its tenant", id.Issuer)
	}
	return claims.Tenant + "/" + id.Subject, nil
}
