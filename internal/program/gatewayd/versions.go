package gatewayd

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"sync"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/clientversion"
	"github.com/limpet-games/limpet/internal/base/sys/quiet"
	"github.com/limpet-games/limpet/internal/base/sys/timer"
)

// pageInterval is how often a gateway looks which page it serves.
const pageInterval = time.Second

// clientVersions announces the gateway's page, and derives the policy for clients from what all nodes announce.
type clientVersions struct {
	members *directory.Members
	pages   fs.FS // may be nil
	dev     bool  // limpet dev gives pages no version
	log     zerolog.Logger

	mu     sync.Mutex
	view   *directory.View      // guarded by mu
	agreed clientversion.Policy // of view; guarded by mu
}

func (s *settings) clientVersions(members *directory.Members, log zerolog.Logger) *clientVersions {
	v := &clientVersions{members: members, pages: s.pages.files(), dev: s.control != "", log: quiet.Log(log, 1, time.Minute)}
	v.announcePage()
	return v
}

func (v *clientVersions) run(ctx context.Context) error {
	for v.pages != nil && ctx.Err() == nil {
		timer.Tick(ctx, pageInterval)
		v.announcePage()
	}
	<-ctx.Done()
	return nil
}

// announcePage keeps the last announcement if the page's version cannot be read.
func (v *clientVersions) announcePage() {
	page, err := v.readPage()
	if err == nil {
		err = v.members.SetClients(page)
	}
	if err != nil {
		v.log.Warn().Err(err).Str("file", clientversion.PageFile).Msg("cannot read the page's version")
	}
}

func (v *clientVersions) readPage() (page clientversion.Release, err error) {
	none := clientversion.Release{Page: clientversion.NoPage}
	if v.pages == nil {
		return none, nil
	}
	raw, err := fs.ReadFile(v.pages, clientversion.PageFile)
	if errors.Is(err, fs.ErrNotExist) {
		return none, nil
	}
	if err == nil {
		err = json.Unmarshal(raw, &page)
	}
	return page, err
}

// policy implements gateway.Config.Versions. While no host is known, the last policy stays in force.
func (v *clientVersions) policy() clientversion.Policy {
	v.mu.Lock()
	defer v.mu.Unlock()
	view := v.members.View()
	if view == v.view || len(view.Hosts) == 0 {
		return v.agreed
	}
	var hosts, gateways []clientversion.Release
	for _, n := range view.Nodes {
		if n.Role == directory.RoleHost {
			hosts = append(hosts, n.Clients.OfBuild(n.Build))
		} else {
			gateways = append(gateways, n.Clients)
		}
	}
	v.view, v.agreed = view, clientversion.Agree(hosts, gateways)
	v.agreed.AcceptUnknown = v.dev
	return v.agreed
}
