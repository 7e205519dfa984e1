package daemon

import (
	"io"
	"os"
	"time"

	"github.com/rs/zerolog"
	"golang.org/x/term"

	"github.com/limpet-games/limpet/internal/base/sys/process"
	"github.com/limpet-games/limpet/internal/node/flags"
)

// LogFlags are the settings of a process's log.
type LogFlags struct{ Level, Format string }

var logLevels = []string{"debug", "info", "warn", "error"}

// Register adds --log-level and --log-format.
func (l *LogFlags) Register(f *flags.Set) {
	f.Choice(&l.Level, "log-level", "info", "LEVEL", "minimum log level: debug, info, warn or error",
		logLevels...)
	f.Choice(&l.Format, "log-format", "auto", "FORMAT", "json, console, or auto (console on a terminal, else json)",
		"auto", "json", "console")
}

func init() {
	zerolog.TimeFieldFormat = "2006-01-02T15:04:05.000Z07:00"
	zerolog.TimestampFunc = func() time.Time { return time.Now().UTC() }
}

// New returns a logger that writes to w and adds the program and the node to each line.
func (l LogFlags) New(w io.Writer, program, node string) zerolog.Logger {
	level, err := zerolog.ParseLevel(l.Level)
	if err != nil {
		level = zerolog.InfoLevel
	}
	if l.Format == "console" || l.Format == "auto" && terminal(w) {
		w = zerolog.ConsoleWriter{Out: plainText{w}, TimeFormat: "15:04:05.000", NoColor: os.Getenv("NO_COLOR") != "",
			FormatPrepare: plainMessage}
	} else {
		w = plainText{w}
	}
	return zerolog.New(w).Level(level).With().Timestamp().Str("program", program).Str("self", node).Logger()
}

func terminal(w io.Writer) bool {
	f, ok := w.(*os.File)
	return ok && term.IsTerminal(int(f.Fd())) && process.EnableANSI(f)
}
