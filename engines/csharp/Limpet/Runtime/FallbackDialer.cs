using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Net.WebSockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Text;
using System.Threading;
using System.Threading.Tasks;

namespace Limpet
{
    /// <summary>
    /// Connects to the other addresses of a name while the first one is silent, as browsers do (RFC 8305). ClientWebSocket
    /// waits for minutes then, and .NET Standard cannot give it an address, so this class has a handshake of its own.
    /// </summary>
    static class FallbackDialer
    {
        const int HeadStartMs = 1_000, StaggerMs = 250, MaxHead = 16 << 10;

        /// <summary>Returns an open WebSocket, which is closed when stop is canceled, and its address.</summary>
        public static async Task<(WebSocket, IPAddress)> Connect(Uri url, ClientWebSocketOptions options, CancellationToken stop)
        {
            await Task.Delay(HeadStartMs, stop);
            IPAddress[] all = await Dns.GetHostAddressesAsync(url.IdnHost);
            var others = all.Skip(1).OrderBy(address => address.AddressFamily == all[0].AddressFamily); // the other family first
            Socket socket = await Race(others, url.Port, stop);
            stop.Register(socket.Dispose);
            Stream stream = new NetworkStream(socket, ownsSocket: true);
            if (url.Scheme == "wss")
            {
                var secure = new SslStream(stream, false, options.RemoteCertificateValidationCallback);
                await secure.AuthenticateAsClientAsync(url.IdnHost, options.ClientCertificates, SslProtocols.None, false);
                stream = secure;
            }
            await Upgrade(stream, url, stop);
            return (WebSocket.CreateFromStream(stream, false, NetSocket.Subprotocol, options.KeepAliveInterval), ((IPEndPoint)socket.RemoteEndPoint).Address);
        }

        /// <summary>Returns the first socket that connects, and closes the others.</summary>
        static async Task<Socket> Race(IEnumerable<IPAddress> addresses, int port, CancellationToken stop)
        {
            using var over = CancellationTokenSource.CreateLinkedTokenSource(stop);
            var winner = new TaskCompletionSource<Socket>();
            async Task Try(IPAddress address, int rank)
            {
                await Task.Delay(rank * StaggerMs, over.Token);
                var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
                bool won = false;
                try
                {
                    using (over.Token.Register(socket.Dispose)) await socket.ConnectAsync(address, port);
                    won = winner.TrySetResult(socket);
                }
                finally
                {
                    if (!won) socket.Dispose();
                }
            }
            await Task.WhenAny(winner.Task, Task.WhenAll(addresses.Select(Try).Select(Succeeds)));
            over.Cancel();
            return winner.Task.IsCompleted ? winner.Task.Result : throw new IOException("no other address answers");
        }

        /// <summary>Waits for an attempt, and keeps its failure from being reported as unobserved.</summary>
        public static Task<bool> Succeeds(Task attempt) => attempt.ContinueWith(t => t.Exception == null && !t.IsCanceled, TaskScheduler.Default);

        /// <summary>Returns the value of the header Host.</summary>
        public static string HostOf(Uri url) => url.IsDefaultPort ? url.IdnHost : $"{url.IdnHost}:{url.Port}";

        // The opening handshake of RFC 6455.
        static async Task Upgrade(Stream stream, Uri url, CancellationToken stop)
        {
            string key = Convert.ToBase64String(Guid.NewGuid().ToByteArray());
            await stream.WriteAsync(Encoding.ASCII.GetBytes($"GET {url.PathAndQuery} HTTP/1.1\r\nHost: {HostOf(url)}\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n" +
                $"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: {key}\r\nSec-WebSocket-Protocol: {NetSocket.Subprotocol}\r\n\r\n"), stop);
            var head = new StringBuilder();
            var one = new byte[1]; // what follows the head belongs to the WebSocket
            while (head.Length < 4 || head.ToString(head.Length - 4, 4) != "\r\n\r\n")
            {
                if (head.Length == MaxHead || await stream.ReadAsync(one, 0, 1, stop) == 0) throw new IOException("the server is not a gateway");
                head.Append((char)one[0]);
            }
            string[] lines = head.ToString().Split('\n');
            string Header(string name) => Array.Find(lines, line => line.StartsWith(name, StringComparison.OrdinalIgnoreCase))?.Substring(name.Length).Trim();
            using var sha1 = SHA1.Create();
            string accept = Convert.ToBase64String(sha1.ComputeHash(Encoding.ASCII.GetBytes(key + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11")));
            bool upgraded = lines[0].StartsWith("HTTP/1.1 101", StringComparison.Ordinal) && Header("Sec-WebSocket-Accept:") == accept;
            if (!upgraded || Header("Sec-WebSocket-Protocol:") != NetSocket.Subprotocol) throw new IOException($"the server has responded with {lines[0].Trim()}");
        }
    }
}
