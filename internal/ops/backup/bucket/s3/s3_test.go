package s3

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/limpet-games/limpet/internal/ops/backup/bucket"
)

func open(t *testing.T, region string, handle http.HandlerFunc) bucket.Bucket {
	t.Helper()
	service := httptest.NewServer(handle)
	t.Cleanup(service.Close)
	cfg, err := Parse("s3://k:s@games?endpoint="+service.URL, func(name string) string { return map[string]string{"AWS_REGION": region}[name] })
	if err != nil {
		t.Fatal(err)
	}
	b, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func refuse(w http.ResponseWriter, status int, code string) {
	w.WriteHeader(status)
	_, _ = fmt.Fprintf(w, "<Error><Code>%s</Code></Error>", code)
}

func TestTheRegionIsFound(t *testing.T) {
	for _, c := range []struct {
		variable  string
		redirects bool // and the key may not ask for the location
	}{{"us-west-2", false}, {"us-west-2", true}, {"", true}} {
		misdirected := 0
		b := open(t, c.variable, func(w http.ResponseWriter, r *http.Request) {
			switch asks := r.URL.Query().Has("location"); {
			case asks && c.redirects:
				refuse(w, http.StatusForbidden, "AccessDenied")
			case asks:
				_, _ = fmt.Fprint(w, "<LocationConstraint>eu-north-1</LocationConstraint>")
			case strings.Contains(r.Header.Get("Authorization"), "/eu-north-1/"):
			case c.redirects:
				misdirected++
				w.Header().Set("X-Amz-Bucket-Region", "eu-north-1")
				refuse(w, http.StatusMovedPermanently, "PermanentRedirect")
			default:
				misdirected++
				refuse(w, http.StatusBadRequest, "AuthorizationHeaderMalformed")
			}
		})
		if err := errors.Join(b.Put(t.Context(), "f/a", []byte("a")), b.Put(t.Context(), "f/b", []byte("b"))); err != nil || misdirected != 1 {
			t.Errorf("%+v: %v, after %d requests to another region", c, err, misdirected)
		}
	}
}

func TestListingWithoutContinuationTokens(t *testing.T) {
	b := open(t, "any", func(w http.ResponseWriter, r *http.Request) {
		key := map[string]string{"": "f/a", "f/a": "f/b", "f/b": "f/c"}[r.FormValue("marker")]
		_, _ = fmt.Fprintf(w, "<ListBucketResult><IsTruncated>%t</IsTruncated><Contents><Key>%s</Key></Contents></ListBucketResult>", key != "f/c", key)
	})
	if all, err := b.List(t.Context(), "f", ""); err != nil || len(all) != 3 {
		t.Errorf("got %v, %v", all, err)
	}
}

func TestOnlyADefiniteRefusalIsARejection(t *testing.T) {
	for status, want := range map[int]bool{http.StatusForbidden: true, http.StatusNotFound: true, http.StatusInsufficientStorage: false} {
		b := open(t, "", func(w http.ResponseWriter, _ *http.Request) { refuse(w, status, "Other") })
		if _, err := b.List(t.Context(), "f", ""); err == nil || errors.Is(err, bucket.ErrRejected) != want {
			t.Errorf("status %d: %v", status, err)
		}
	}
}
