using System;

namespace Limpet
{
    /// <summary>The protocol's codes. A newer gateway may send others, whose range tells what they mean.</summary>
    public enum Code
    {
        None = 0,

        // The request is invalid.
        BadFrame = 100, BadRequest, UnknownKind, NoRoom, RoomExists, NotMember, TooManyRooms, TooBig, Unauthorized, BadToken,
        TokenExpired, Refused, AlreadyMember, TooManyLists, BadState, OldClient,

        // A retry may succeed.
        RoomFull = 200, RoomLocked, Busy, Unavailable, Timeout, KindUnavailable, RateLimited, RoomBroken, Maintenance, Full,

        // The membership has ended.
        Left = 300, Kicked, RoomClosed, Ended, Replaced, GraceOver, StateLost,

        // An input was not applied or not answered.
        InputFailed = 400, AnswerLost,

        // The connection has ended, and the client reconnects.
        ConnectionLost = 1006, Shutdown = 4000, Slow, Idle, Overload, CutOff, HelloLate, NotYet,

        // The connection has ended for good.
        ProtocolError = 4500, BadVersion, NotAuthorized, MessageTooBig, Flood, Banned, Expelled, Outdated,
    }

    /// <summary>Why a call has failed, or why a membership or a connection has ended.</summary>
    public sealed class LimpetException : Exception
    {
        public LimpetException(Code code, string text, long retryMs = 0) : base(text == "" ? code.ToString() : $"{code}: {text}")
        {
            (Code, Text, RetryMs) = (code, text, retryMs);
        }

        public Code Code { get; }

        /// <summary>The reason, such as the one that the room gave for refusing a request. It may be empty.</summary>
        public string Text { get; }

        /// <summary>The minimum wait before a retry, or 0.</summary>
        public long RetryMs { get; }

        /// <summary>Whether the same call may succeed later.</summary>
        public bool Retryable => (int)Code >= 200 && (int)Code < 300;

        internal bool Final => (int)Code >= 4500 && (int)Code < 5000;
    }
}
