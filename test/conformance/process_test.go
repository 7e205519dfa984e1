package conformance

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
)

var driverFlag = flag.String("driver", "", "the `command` that runs a client's driver in the repository's root, split at spaces")

func TestClient(t *testing.T) { testProcess(t, readSuite(t)) }

// testProcess plays all scripts against a driver that reads commands and writes outputs, a line of JSON each.
func testProcess(t *testing.T, s *suite) {
	command := strings.Fields(cmp.Or(*driverFlag, "node test/conformance/driver.mjs"))
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Dir, cmd.Stderr = "../..", os.Stderr
	in, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	if err := errors.Join(inErr, outErr, cmd.Start()); err != nil {
		t.Fatal(err)
	}
	commands, lines := json.NewEncoder(in), bufio.NewReader(out)
	drive := func(command object) (outputs []object, err error) {
		if err := commands.Encode(command); err != nil {
			return nil, err
		}
		for {
			line, err := lines.ReadBytes('\n')
			if err != nil {
				return nil, fmt.Errorf("read from the driver: %w", err)
			}
			if bytes.HasPrefix(line, []byte("[")) { // engines also print other lines
				err = json.Unmarshal(line, &outputs)
				return outputs, err
			}
		}
	}
	for _, x := range s.scripts {
		t.Run(x.Name, func(t *testing.T) {
			if err := s.play(x, drive); err != nil {
				t.Error(err)
			}
		})
	}
	if err := errors.Join(in.Close(), cmd.Wait()); err != nil {
		t.Errorf("driver: %v", err)
	}
}
