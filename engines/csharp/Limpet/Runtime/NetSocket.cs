using System;
using System.Collections.Concurrent;
using System.IO;
using System.Net;
using System.Net.Security;
using System.Net.WebSockets;
using System.Security.Authentication;
using System.Threading;
using System.Threading.Tasks;

namespace Limpet
{
    /// <summary>The socket of every platform but the browser. It reads in the background.</summary>
    public sealed class NetSocket : ISocket
    {
        internal const string Subprotocol = "limpet.v1";
        const int MaxMessage = 66_560;
        const int MaxUnread = 16 << 20, MessageCost = 64; // bytes that may wait while the game does not poll
        const int CloseMs = 1_000;

        readonly ClientWebSocket first = new ClientWebSocket();
        readonly ConcurrentQueue<byte[]> inbox = new ConcurrentQueue<byte[]>();
        readonly CancellationTokenSource abort = new CancellationTokenSource();
        WebSocket socket; // first, or the one to another address; set before opened
        Task written = Task.CompletedTask; // the last write; ClientWebSocket allows only one at a time
        volatile bool opened;
        LimpetException ended;
        long unread, unsent;

        /// <param name="configure">Sets further options, such as a proxy or the validation of a private certificate.</param>
        /// <remarks>
        /// Mono ignores the certificate callback, and trusts what "cert-sync --user FILE" has imported. If the name's first
        /// address does not respond for a second, the others are tried too, without the headers and cookies set here.
        /// .NET Standard hides the status of a failed handshake, so the client uses its own backoff instead of Retry-After.
        /// If a server has accepted the connection but not answered the handshake, Mono leaves it open after Dispose.
        /// </remarks>
        public NetSocket(string url, Action<ClientWebSocketOptions> configure = null)
        {
            IWebProxy systemProxy = first.Options.Proxy;
            first.Options.AddSubProtocol(Subprotocol);
            configure?.Invoke(first.Options);
            Proxy = first.Options.Proxy == systemProxy ? null : first.Options.Proxy;
            Task.Run(() => Run(new Uri(url)));
        }

        public bool Opened => opened;
        public LimpetException Ended => Volatile.Read(ref ended);
        public long Buffered => Interlocked.Read(ref unsent);

        /// <summary>The proxy that the game has set, or null.</summary>
        internal IWebProxy Proxy { get; }

        internal RemoteCertificateValidationCallback Trusts => first.Options.RemoteCertificateValidationCallback;

        /// <summary>The address that has answered instead of the name's first one, or null.</summary>
        internal IPAddress FallbackAddress { get; private set; }

        public byte[] Receive()
        {
            if (inbox.TryDequeue(out byte[] message)) Interlocked.Add(ref unread, -message.Length - MessageCost);
            return message;
        }

        public void Send(byte[] message)
        {
            Interlocked.Add(ref unsent, message.Length);
            written = Write(written, message);
        }

        public void Dispose()
        {
            if (opened) written = Write(written, null);
            abort.CancelAfter(opened ? CloseMs : 0);
        }

        /// <summary>Waits for at most a second until the operating system has all messages, which it sends even if the process exits.</summary>
        internal void AwaitWrites() => written.Wait(CloseMs);

        async Task Run(Uri url)
        {
            using var stopFirst = CancellationTokenSource.CreateLinkedTokenSource(abort.Token);
            using var stopOthers = CancellationTokenSource.CreateLinkedTokenSource(abort.Token);
            try
            {
                socket = await Open(url, stopFirst.Token, stopOthers.Token);
                (socket == first ? stopOthers : stopFirst).Cancel();
                if (socket != first) first.Abort(); // it may have opened meanwhile
                if (socket.SubProtocol != Subprotocol) throw new IOException("the server is not a gateway");
                opened = true;
                Volatile.Write(ref ended, await Read());
            }
            catch (Exception e) // the exceptions differ between runtimes, and all mean that the socket has ended
            {
                Volatile.Write(ref ended, new LimpetException(Code.ConnectionLost, $"{url}: {e.GetBaseException().Message}"));
            }
            stopOthers.Cancel();
            socket?.Dispose();
            first.Dispose();
        }

        /// <summary>Returns the socket that opens first. The runtime's own attempt goes on if the other addresses are unreachable.</summary>
        async Task<WebSocket> Open(Uri url, CancellationToken stopFirst, CancellationToken stopOthers)
        {
            Task usual = first.ConnectAsync(url, stopFirst);
            if (!UsesProxy(url))
            {
                Task<(WebSocket Socket, IPAddress Address)> other = FallbackDialer.Connect(url, first.Options, stopOthers);
                await Task.WhenAny(FallbackDialer.Succeeds(usual), FallbackDialer.Succeeds(other));
                if (other.IsCompletedSuccessfully)
                {
                    FallbackAddress = other.Result.Address;
                    return other.Result.Socket;
                }
                if (other.Exception?.InnerException is AuthenticationException untrusted && !usual.IsCompleted) throw untrusted;
            }
            await usual;
            return first;
        }

        bool UsesProxy(Uri url)
        {
            if (first.Options.Proxy == null) return false;
            IWebProxy proxy = Proxy ?? WebRequest.DefaultWebProxy;
            Uri http = new UriBuilder(url) { Scheme = url.Scheme.Replace("ws", "http") }.Uri;
            if (proxy == null || proxy.IsBypassed(http)) return false;
            return proxy.GetProxy(http) is Uri through && through != http;
        }

        async Task<LimpetException> Read()
        {
            var buffer = new byte[MaxMessage + 1];
            for (int size = 0; size <= MaxMessage;)
            {
                var part = await socket.ReceiveAsync(new ArraySegment<byte>(buffer, size, buffer.Length - size), abort.Token);
                if (part.MessageType == WebSocketMessageType.Close)
                    return new LimpetException((Code?)part.CloseStatus ?? Code.ConnectionLost, part.CloseStatusDescription ?? "");
                size += part.Count;
                if (!part.EndOfMessage) continue;
                if (Interlocked.Add(ref unread, size + MessageCost) > MaxUnread) return new LimpetException(Code.Slow, "the game has not called Poll for too long");
                inbox.Enqueue(new ArraySegment<byte>(buffer, 0, size).ToArray());
                size = 0;
            }
            throw new IOException("the gateway sent an oversized message");
        }

        // Sends a message, or closes the socket if it is null.
        async Task Write(Task previous, byte[] message)
        {
            await previous.ConfigureAwait(false);
            try
            {
                await (message == null ? socket.CloseOutputAsync(WebSocketCloseStatus.NormalClosure, "", abort.Token)
                    : socket.SendAsync(new ArraySegment<byte>(message), WebSocketMessageType.Binary, true, abort.Token)).ConfigureAwait(false);
                Interlocked.Add(ref unsent, -message?.Length ?? 0);
            }
            catch (Exception) // the reader reports why, after it has read the gateway's close code
            {
                abort.CancelAfter(CloseMs);
            }
        }
    }
}
