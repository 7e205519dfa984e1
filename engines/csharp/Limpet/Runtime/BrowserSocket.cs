#if UNITY_WEBGL && !UNITY_EDITOR
using System.Runtime.InteropServices;

namespace Limpet
{
    /// <summary>The socket of Unity's web builds, which Plugins/Limpet.jslib implements.</summary>
    sealed class BrowserSocket : ISocket
    {
        readonly string url;
        readonly int id;

        public BrowserSocket(string url) => (this.url, id) = (url, LimpetOpen(url));

        public bool Opened => LimpetOpened(id) != 0;
        public long Buffered => LimpetBuffered(id);

        // Browsers do not report why a connection has failed.
        public LimpetException Ended => LimpetCloseCode(id) == 0 ? null : new LimpetException((Code)LimpetCloseCode(id),
            Opened ? "" : $"{url}: no gateway answers, or it does not allow this page's origin (--origins)");

        public byte[] Receive()
        {
            int size = LimpetNextSize(id);
            if (size < 0) return null;
            var message = new byte[size];
            LimpetReceive(id, message);
            return message;
        }

        public void Send(byte[] message) => LimpetSend(id, message, message.Length);
        public void Dispose() => LimpetClose(id);

        [DllImport("__Internal")] static extern int LimpetOpen(string url);
        [DllImport("__Internal")] static extern int LimpetOpened(int id);
        [DllImport("__Internal")] public static extern int LimpetCloseCode(int id);
        [DllImport("__Internal")] static extern int LimpetBuffered(int id);
        [DllImport("__Internal")] public static extern int LimpetNextSize(int id);
        [DllImport("__Internal")] public static extern void LimpetReceive(int id, [Out] byte[] message);
        [DllImport("__Internal")] static extern void LimpetSend(int id, byte[] message, int size);
        [DllImport("__Internal")] public static extern void LimpetClose(int id);
    }
}
#endif
