using System;
using System.Collections.Generic;
using System.Linq;

namespace Limpet.Internal
{
    /// <summary>Sends a call's request once, to the gateway to which the client is connected when it is created.</summary>
    sealed class HttpAttempt : IDisposable
    {
        readonly LimpetClient client;
        readonly string method, path, gatewayUrl;
        readonly byte[] body;
        readonly Dictionary<string, string> headers;
        readonly ISocket socket;
        HttpExchange exchange;
        Uri asked; // the gateway whose prefix the exchange asks for, or null

        public HttpAttempt(LimpetClient client, string method, string path, Dictionary<string, string> headers, byte[] body)
        {
            (this.client, this.method, this.path, this.headers, this.body) = (client, method, path, headers, body);
            (gatewayUrl, socket) = (client.Link.Url, client.Link.Socket);
        }

        /// <summary>Returns the response or null, or throws.</summary>
        public Message Poll()
        {
            if (exchange == null) Start(new Uri(gatewayUrl));
            Message response = exchange.Poll();
            if (response == null || asked == null) return response;
            Send(asked, LearnPrefix(response));
            return null;
        }

        public void Dispose() => exchange?.Dispose();

        static string OriginOf(Uri gateway) => gateway.Scheme.Replace("ws", "http") + "://" + gateway.Authority;

        // A gateway accepts WebSockets on any path, so only the gateway can tell how much of its URL is a proxy's prefix.
        void Start(Uri gateway)
        {
            if (gateway.AbsolutePath is "/" or "/ws") Send(gateway, ""); // by convention, /ws names only the WebSocket
            else if (client.Prefixes.TryGetValue(gateway, out string prefix)) Send(gateway, prefix);
            else AskForPrefix(gateway);
        }

        void AskForPrefix(Uri gateway)
        {
            asked = gateway;
            var url = new Uri(OriginOf(gateway) + gateway.AbsolutePath.TrimEnd('/') + "/?limpet-origin=");
            exchange = new HttpExchange("GET", url, new Dictionary<string, string>(), Array.Empty<byte>(), socket);
        }

        string LearnPrefix(Message response)
        {
            if (response.Status >= 429) throw new LimpetException(Code.Unavailable, $"{asked} responds with status {response.Status}");
            object answer = response.Text.StartsWith('{') ? response.Json : null;
            if (Json.Field(answer, "depth") is not long depth) return ""; // a proxy that passes only the WebSocket here
            var segments = asked.AbsolutePath.Split('/', StringSplitOptions.RemoveEmptyEntries).SkipLast((int)depth);
            return client.Prefixes[asked] = string.Concat(segments.Select(segment => "/" + segment));
        }

        void Send(Uri gateway, string prefix)
        {
            asked = null;
            exchange?.Dispose();
            exchange = null;
            bool IsBelowPrefix(string s) => s.StartsWith(prefix + "/", StringComparison.Ordinal);
            var url = new Uri(OriginOf(gateway) + (IsBelowPrefix(path) ? path : prefix + path));
            if (!IsBelowPrefix(url.AbsolutePath)) throw new ArgumentException("the path leaves the gateway's prefix");
            exchange = new HttpExchange(method, url, headers, body, socket);
        }
    }
}
