package daemon

import (
	"testing"
	"time"
)

func TestBuildIsNewUnlessItIsUndone(t *testing.T) {
	now := time.Now()
	b := buildAfter(nil, "v1", now)
	if b.New {
		t.Error("the first build is new")
	}
	for _, c := range []struct {
		name, previous string
		isNew, keeps   bool
	}{{"v1", "", false, true}, {"v2", "v1", true, false}, {"v2", "v1", true, true}, {"v1", "v2", false, false}, {"v2", "v1", true, false}} {
		now = now.Add(time.Minute)
		if b = buildAfter(&Inheritance{Build: b}, c.name, now); b.Previous != c.previous || b.New != c.isNew || b.Since.Equal(now) == c.keeps {
			t.Errorf("got %+v, want %+v", b, c)
		}
	}
}

func TestBuildIsNewOnANodeThatStartedDuringItsRollout(t *testing.T) {
	now := time.Now()
	restarted := buildAfter(nil, "v1", now).beside("v2")
	if b := buildAfter(&Inheritance{Build: restarted}, "v2", now); !b.New || b.Previous != "v1" {
		t.Errorf("got %+v, want a new build after v1", b)
	}
}

func TestRollbackIsNotNewOnANodeThatStartedWithTheUndoneBuild(t *testing.T) {
	now := time.Now()
	if b := buildAfter(&Inheritance{Build: buildAfter(nil, "v2", now), RollsBack: true}, "v1", now); b.New {
		t.Errorf("got %+v", b)
	}
}
