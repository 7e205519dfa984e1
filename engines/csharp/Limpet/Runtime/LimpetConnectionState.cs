namespace Limpet
{
    /// <summary>The protocol's states of a connection: see <see cref="LimpetClient.ConnectionState"/>.</summary>
    public enum LimpetConnectionState
    {
        /// <summary>There is no connection, and an attempt is running.</summary>
        Connecting,
        /// <summary>There is no connection, and the next attempt is not due yet.</summary>
        Waiting,
        /// <summary>There is a connection, whose welcome may still be on its way.</summary>
        Open,
        /// <summary>The connection is silent, so the client tries another beside it.</summary>
        InDoubt,
        /// <summary>The gateway is shutting down, so the client tries another beside it.</summary>
        Moving,
        /// <summary>The client has stopped for good.</summary>
        Closed,
    }
}
