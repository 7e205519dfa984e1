// The first byte of each frame. They are separate constants, so that bundlers can inline them.

// From clients.
export const Hello = 0x01;
export const Join = 0x02;
export const Resume = 0x03;
export const Input = 0x04;
export const Skip = 0x05;
export const Leave = 0x06;
export const Ping = 0x07;
export const Find = 0x09;
export const Browse = 0x0a;
export const Quit = 0x0b;
export const Request = 0x0c;
export const Timed = 0x0d;
export const Echo = 0x0e;
export const Settings = 0x0f;
export const Ages = 0x10;

// From gateways.
export const Welcome = 0x81;
export const Joined = 0x82;
export const Message = 0x83;
export const Latest = 0x84;
export const Ephemeral = 0x85;
export const Ack = 0x86;
export const Expect = 0x87;
export const Attached = 0x88;
export const Waiting = 0x89;
export const Failed = 0x8a;
export const Skipped = 0x8b;
export const Store = 0x8c;
export const Left = 0x8d;
const error = 0x8e;
export { error as Error }; // a constant of that name would hide JavaScript's own
export const Pong = 0x8f;
export const GoAway = 0x90;
export const Page = 0x92;
export const State = 0x93;
export const Owed = 0x94;
export const Answer = 0x95;
export const Led = 0x96;
export const Notice = 0x97;
export const Probe = 0x98;
export const Update = 0x99;
export const Paused = 0x9a;
export const Timing = 0x9b;
