using System;
using System.Collections.Generic;
#if UNITY_WEBGL && !UNITY_EDITOR
using System.IO;
using System.Runtime.InteropServices;
#else
using System.Net.Http;
using System.Threading.Tasks;
#endif

namespace Limpet
{
    /// <summary>
    /// An HTTP request in flight. Poll returns its response or null, or throws. It follows no redirect, because that could
    /// take the guest's secret to another server.
    /// </summary>
    sealed class HttpExchange : IDisposable
    {
#if UNITY_WEBGL && !UNITY_EDITOR
        readonly int id;

        public HttpExchange(string method, Uri url, Dictionary<string, string> headers, byte[] body, ISocket socket) =>
            id = LimpetFetch(method, url.AbsoluteUri, Json.Write(headers), body, body.Length);

        public Message Poll()
        {
            int status = BrowserSocket.LimpetCloseCode(id);
            if (status == 0) return null;
            if (status == (int)Code.ConnectionLost) throw new IOException("the request has failed: see the browser's console");
            int size = BrowserSocket.LimpetNextSize(id);
            var body = size <= HttpCall.MaxResponse ? new byte[size] : throw new IOException("the response is too large");
            BrowserSocket.LimpetReceive(id, body);
            return new Message { Status = status, Bytes = body };
        }

        public void Dispose() => BrowserSocket.LimpetClose(id);

        [DllImport("__Internal")] static extern int LimpetFetch(string method, string url, string headers, byte[] body, int size);
#else
        readonly HttpClient http;
        readonly Task<Message> response;

        /// <param name="socket">Its address, proxy and certificate callback are used too.</param>
        public HttpExchange(string method, Uri url, Dictionary<string, string> headers, byte[] body, ISocket socket)
        {
            var request = new HttpRequestMessage(new HttpMethod(method), url) { Content = body.Length > 0 ? new ByteArrayContent(body) : null };
            foreach (var (name, value) in headers)
            {
                if (name == "Content-Type") request.Content.Headers.Add(name, value);
                else request.Headers.Add(name, value);
            }
            var handler = new HttpClientHandler { AllowAutoRedirect = false };
            var net = socket as NetSocket;
            if (net?.Proxy != null) handler.Proxy = net.Proxy;
            if (net?.Trusts != null) handler.ServerCertificateCustomValidationCallback = net.Trusts.Invoke;
            if (net?.FallbackAddress != null) // the certificate is checked against Host
            {
                request.RequestUri = new UriBuilder(url) { Host = net.FallbackAddress.ToString() }.Uri;
                request.Headers.Host = FallbackDialer.HostOf(url);
                handler.UseProxy = false;
            }
            http = new HttpClient(handler) { MaxResponseContentBufferSize = HttpCall.MaxResponse };
            response = Task.Run(async () =>
            {
                using HttpResponseMessage got = await http.SendAsync(request);
                return new Message { Status = (int)got.StatusCode, Bytes = await got.Content.ReadAsByteArrayAsync() };
            });
        }

        public Message Poll() => response.IsCompleted ? response.Result : null;

        public void Dispose() => http.Dispose();
#endif
    }
}
