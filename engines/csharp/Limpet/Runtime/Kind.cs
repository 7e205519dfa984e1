using System;
using System.Text;

namespace Limpet
{
    /// <summary>The types of a game's kinds of rooms. limpet types generates a subclass.</summary>
    public class GameTypes
    {
        /// <summary>Returns an empty shared state of a kind.</summary>
        public virtual StateObject NewState(string kind) => new StateObject();

        /// <summary>Converts a parsed message of a kind to its class. It returns other messages unchanged.</summary>
        public virtual object ReadMessage(string kind, object json) => json;
    }

    /// <summary>A kind of room whose shared state has the type T.</summary>
    public sealed class Kind<T> where T : StateObject
    {
        public Kind(string name, GameTypes types) => (Name, Types) = (name, types);

        public string Name { get; }
        internal GameTypes Types { get; }
    }

    public enum Delivery { Reliable, Latest, Ephemeral }

    /// <summary>A message from a room, or the response to a request.</summary>
    public sealed class Message
    {
        internal GameTypes Types;
        internal string Kind;
        object value;

        public Delivery Delivery { get; internal set; }

        /// <summary>The key of a latest message.</summary>
        public long Key { get; internal set; }

        /// <summary>The HTTP status of a response to <see cref="LimpetClient.Fetch"/>.</summary>
        public int Status { get; internal set; }

        public ArraySegment<byte> Bytes { get; internal set; }
        public string Text => Encoding.UTF8.GetString(Bytes);

        /// <summary>The parsed JSON, or null if the message is empty.</summary>
        /// <exception cref="FormatException">The message is not JSON.</exception>
        public object Json => Bytes.Count == 0 ? null : Limpet.Json.Parse(Text);

        /// <summary>An instance of the message's generated class or, if it has none, <see cref="Json"/>.</summary>
        public object Value => value ??= Types == null ? Json : Types.ReadMessage(Kind, Json);
    }
}
