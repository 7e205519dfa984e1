// Package conformance checks that a client follows the client protocol. Its tests play the gateway from the scripts in
// the directory scripts, on a virtual clock. README.md says how to test another client.
//
// # Scripts
//
// Each file is a list of scripts, which consist of steps:
//
//	{"name": "expect resends from its number", "steps": [
//	 {"run": "joined"},
//	 {"call": "send", "data": "a", "returns": {"n": 1}},
//	 {"expect": "input", "n": 1, "payload": "a"},
//	 {"receive": "expect", "next": 1},
//	 {"expect": "input", "n": 1, "payload": "a"}
//	]}
//
// These are the steps:
//
//   - "run" inserts a sequence from common.json, which also has the default fields of frames and calls.
//   - "call" sends a command to the driver. "size" stands for "data" of that length, and so does a number as "settings".
//   - "receive" delivers a frame, given by its fields and any "extra" bytes. "bytes" delivers one given in hexadecimal.
//   - "close" closes the socket with a code.
//   - "wait" lets milliseconds pass, in which the client must do nothing but ping.
//   - "stall" lets milliseconds pass in which the client does not run, as in a long frame. Its timers then fire late.
//   - "play" lets milliseconds pass in which the game sends an input every 50 ms. The client may do anything meanwhile.
//   - "pongs" turns the automatic answers to pings off or on. A number delays each by so many milliseconds.
//   - "expect" matches the client's next frame, or "connect", "cancel" or "disconnect". After "connect" the socket opens,
//     unless the step has "hangs".
//   - "attempt" ends the newest attempt that hangs: it "opens" or "fails". With "oldest", the oldest one opens.
//   - "pings" is the most pings that the client may have sent since the previous such step.
//   - "event" matches the next event, and "result" the result of a call.
//
// Scripts use the protocol's names for frames and fields. A timed frame appears as its inner frame with the extra field
// "view", and hello has the extra field "game_version", taken from its agent.
//
// A script fails if the client produces an output that no step matches before the script's next action, or if it exceeds
// the frame rate in welcome.
//
// A step can have options: "within" allows the client that many milliseconds, "times" repeats the step, and "note" is a
// comment.
//
// A value such as $first is a variable, which is set when it is first matched. A step with "if" runs only if variables have
// the given values. Two are predefined: $ref is the last ref that the client sent, and $signed is a guest token for its last
// hello.
package conformance
