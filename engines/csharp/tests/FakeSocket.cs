using System;
using System.Collections.Generic;
using Limpet;

/// <summary>A socket whose other end is a test.</summary>
sealed class FakeSocket : ISocket
{
    public readonly Queue<byte[]> Inbox = new Queue<byte[]>();
    public Action<byte[]> OnSend = _ => { };
    public Action OnDispose = () => { };

    public bool Opened { get; set; }
    public LimpetException Ended { get; set; }
    public long Buffered => 0;
    public byte[] Receive() => Inbox.Count > 0 ? Inbox.Dequeue() : null;
    public void Send(byte[] message) => OnSend(message);
    public void Dispose() => OnDispose();

    public static string Hex(IEnumerable<byte> bytes) => BitConverter.ToString(new List<byte>(bytes).ToArray()).Replace("-", "").ToLowerInvariant();

    public static byte[] Unhex(string digits)
    {
        digits = digits.Replace(" ", "");
        var bytes = new byte[digits.Length / 2];
        for (int i = 0; i < bytes.Length; i++) bytes[i] = Convert.ToByte(digits.Substring(2 * i, 2), 16);
        return bytes;
    }
}
