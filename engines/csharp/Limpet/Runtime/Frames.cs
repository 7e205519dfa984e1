using System;
using System.IO;
using System.Text;

namespace Limpet
{
    enum FrameType : byte
    {
        Hello = 0x01, Join, Resume, Input, Skip, Leave, Ping, List, Find, Browse, Quit, Request, Timed, Echo, Settings, Ages,

        Welcome = 0x81, Joined, Message, Latest, Ephemeral, Ack, Expect, Attached, Waiting, Failed, Skipped, Store, Left, Error,
        Pong, GoAway, Rooms, Page, State, Owed, Answer, Led, Notice, Probe, Update, Paused, Timing,
    }

    enum How { Joined, Resumed, Gap, Rewound }

    /// <summary>Encodes a client's frame, as docs/reference/protocol.md specifies.</summary>
    sealed class FrameWriter
    {
        readonly MemoryStream bytes = new MemoryStream();

        public FrameWriter(FrameType type) => U8((int)type);

        public FrameWriter U8(long n) => Number(n, 1);
        public FrameWriter U16(long n) => Number(n, 2);
        public FrameWriter U32(long n) => Number(n, 4);
        public FrameWriter U64(long n) => Number(n, 8);
        public FrameWriter Str8(string s) => U8(Encoding.UTF8.GetByteCount(s)).Rest(Encoding.UTF8.GetBytes(s));
        public FrameWriter Bytes16(byte[] b) => U16(b.Length).Rest(b);
        public byte[] ToArray() => bytes.ToArray();

        public FrameWriter Rest(byte[] b)
        {
            bytes.Write(b, 0, b.Length);
            return this;
        }

        FrameWriter Number(long n, int size)
        {
            if (n < 0 || size < 8 && n >> 8 * size != 0) throw new ArgumentException($"a length or number of {n} is too large for the protocol");
            for (int i = size - 1; i >= 0; i--) bytes.WriteByte((byte)(n >> 8 * i));
            return this;
        }
    }

    /// <summary>A gateway's frame. Only the fields of its type are set, and byte fields alias the message.</summary>
    struct Frame
    {
        public const int More = 1, CatchesUp = 4; // flags of a state

        public FrameType Type;
        public How How;
        public Code Code;
        public long Ref, Handle, Member, Epoch, Incarnation, Seq, Count, Applied, Durable, From, To, N, Key, Flags, Version;
        public long Minor, Heartbeat, InputLimit, FrameRate, ByteRate, Ms, SpreadMs, Echo, Asked, Answered, Covered;
        public bool Shares, Running, Update, Paused, Ticks, Asks;
        public string Kind, Name, Host, Gateway, User, Guest, Text, Next, Current, Page;
        public ArraySegment<byte> Token, Payload;

        byte[] message;
        int at;

        /// <exception cref="InvalidDataException">The frame is truncated.</exception>
        public Frame(byte[] message) : this()
        {
            this.message = message;
            switch (Type = (FrameType)Number(1))
            {
                case FrameType.Welcome:
                    (Minor, Heartbeat, InputLimit, Gateway) = (Number(1), Number(4), Number(4), Str(1));
                    (FrameRate, ByteRate, User, Guest) = (Number(4), Number(4), Str(1), Str(1));
                    break;
                case FrameType.Joined:
                    (Ref, Handle, Kind, Name, Member) = (Number(4), Number(4), Str(1), Str(1), Number(8));
                    ReadAttach();
                    break;
                case FrameType.Attached:
                    Handle = Number(4);
                    ReadAttach();
                    break;
                case FrameType.State:
                    (Handle, Flags) = (Number(4), Number(1));
                    (Version, Payload) = ((Flags & More) == 0 ? Number(8) : 0, Rest());
                    break;
                case FrameType.Page:
                    (Ref, Update, Asked, Answered, Covered) = (Number(4), Number(1) != 0, Number(2), Number(2), Number(2));
                    (Next, Payload) = (Str(1), Rest());
                    break;
                case FrameType.Message: (Handle, Seq, Payload) = (Number(4), Number(8), Rest()); break;
                case FrameType.Latest: (Handle, Key, Payload) = (Number(4), Number(4), Rest()); break;
                case FrameType.Ephemeral: (Handle, Payload) = (Number(4), Rest()); break;
                case FrameType.Ack: (Handle, Applied, Durable, Count) = (Number(4), Number(8), Number(8), Number(8)); break;
                case FrameType.Expect: (Handle, N) = (Number(4), Number(8)); break;
                case FrameType.Waiting: (Handle, Code, Ms) = (Number(4), (Code)Number(2), Number(4)); break;
                case FrameType.Failed: (Handle, N, Code, Text) = (Number(4), Number(8), (Code)Number(2), Str(2)); break;
                case FrameType.Skipped: (Handle, From, To) = (Number(4), Number(8), Number(8)); break;
                case FrameType.Store: (Handle, Running) = (Number(4), Number(1) != 0); break;
                case FrameType.Left: (Handle, Code, Text) = (Number(4), (Code)Number(2), Str(2)); break;
                case FrameType.Error: (Ref, Handle, Code, Ms, Text) = (Number(4), Number(4), (Code)Number(2), Number(4), Str(2)); break;
                case FrameType.Pong: Echo = Number(8); break;
                case FrameType.GoAway: (Ms, SpreadMs) = (Number(4), Number(4)); break;
                case FrameType.Owed: Handle = Number(4); break;
                case FrameType.Answer: (Handle, N, Code, Payload) = (Number(4), Number(8), (Code)Number(2), Rest()); break;
                case FrameType.Led: (Ref, Handle, Kind, Name, Token) = (Number(4), Number(4), Str(1), Str(1), Take(Number(2))); break;
                case FrameType.Notice: (Handle, Text) = (Number(4), Str(2)); break;
                case FrameType.Update: (Current, Page) = (Str(1), Str(1)); break;
                case FrameType.Probe: (Handle, Echo) = (Number(4), Number(4)); break;
                case FrameType.Paused: (Handle, Paused) = (Number(4), Number(1) != 0); break;
                case FrameType.Timing: (Handle, Ticks, Asks) = (Number(4), Number(1) != 0, Number(1) != 0); break;
            }
        }

        public bool IsKnown => Type >= FrameType.Welcome && Type <= FrameType.Timing;

        public LimpetException Error => new LimpetException(Code, Text ?? "", Type == FrameType.Error ? Ms : 0);

        void ReadAttach()
        {
            (How, Host) = ((How)Math.Min(Number(1), (int)How.Rewound), Str(1));
            (Epoch, Incarnation, Seq, Count) = (Number(8), Number(8), Number(8), Number(8));
            (Applied, Durable, From, To) = (Number(8), Number(8), Number(8), Number(8));
            Token = Take(Number(2));
            Shares = at < message.Length && Number(1) == 1;
        }

        long Number(int size)
        {
            long n = 0;
            foreach (byte b in Take(size)) n = n << 8 | b;
            return n;
        }

        string Str(int prefix) => Encoding.UTF8.GetString(Take(Number(prefix)));

        ArraySegment<byte> Rest() => Take(message.Length - at);

        ArraySegment<byte> Take(long size)
        {
            if (size > message.Length - at) throw new InvalidDataException("the gateway sent a truncated frame");
            at += (int)size;
            return new ArraySegment<byte>(message, at - (int)size, (int)size);
        }
    }
}
