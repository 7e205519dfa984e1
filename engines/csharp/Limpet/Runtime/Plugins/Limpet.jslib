// The WebSocket of BrowserSocket.cs. C# polls it, so nothing calls into WebAssembly. Older versions of Unity accept only
// ECMAScript 5 here.
var LimpetLibrary = {
  $limpet: { sockets: {}, lastId: 0 },

  LimpetOpen: function (url) {
    var MAX_UNREAD = 16 << 20, MESSAGE_COST = 64; // bytes that may wait while a background tab does not poll
    var s = { opened: 0, closeCode: 0, inbox: [], next: 0, unread: 0 };
    s.end = function (code) {
      s.closeCode = s.closeCode || code;
      if (!s.socket) return;
      s.socket.onopen = s.socket.onmessage = s.socket.onclose = null;
      s.socket.close(1000);
    };
    limpet.sockets[++limpet.lastId] = s;
    try {
      s.socket = new WebSocket(UTF8ToString(url), 'limpet.v1');
    } catch (err) { // such as ws: in a page from https:
      console.error('limpet: ' + err.message);
      s.end(1006);
      return limpet.lastId;
    }
    s.socket.binaryType = 'arraybuffer';
    s.socket.onopen = function () { s.opened = 1; };
    s.socket.onclose = function (e) { s.end(e.code); };
    s.socket.onmessage = function (e) {
      if (typeof e.data === 'string') return s.end(1006);
      s.unread += e.data.byteLength + MESSAGE_COST;
      if (s.unread > MAX_UNREAD) return s.end(4001);
      s.inbox.push(new Uint8Array(e.data));
    };
    return limpet.lastId;
  },

  LimpetOpened: function (id) { return limpet.sockets[id].opened; },

  LimpetCloseCode: function (id) { return limpet.sockets[id].closeCode; },

  LimpetBuffered: function (id) {
    var socket = limpet.sockets[id].socket;
    return socket ? socket.bufferedAmount : 0;
  },

  LimpetNextSize: function (id) {
    var s = limpet.sockets[id];
    if (s.next < s.inbox.length) return s.inbox[s.next].length;
    s.inbox.length = s.next = s.unread = 0;
    return -1;
  },

  // Addresses above 2 GiB arrive as negative numbers.
  LimpetReceive: function (id, address) {
    var s = limpet.sockets[id];
    HEAPU8.set(s.inbox[s.next++], address >>> 0);
  },

  // The message is copied, because a WebSocket rejects the shared memory of builds with threads.
  LimpetSend: function (id, address, size) {
    var socket = limpet.sockets[id].socket;
    if (socket && socket.readyState === 1) socket.send(HEAPU8.slice(address >>> 0, (address >>> 0) + size));
  },

  LimpetClose: function (id) {
    limpet.sockets[id].end(1000);
    delete limpet.sockets[id];
  },

  // The request of HttpExchange.cs acts as a socket: its only message is the response, and its close code the status.
  LimpetFetch: function (method, url, headers, address, size) {
    var abort = new AbortController(), s = { closeCode: 0, inbox: [], next: 0, end: function () { abort.abort(); } };
    limpet.sockets[++limpet.lastId] = s;
    fetch(UTF8ToString(url), {
      method: UTF8ToString(method), headers: JSON.parse(UTF8ToString(headers)), redirect: 'error', signal: abort.signal,
      body: size ? HEAPU8.slice(address >>> 0, (address >>> 0) + size) : null,
    }).then(function (response) {
      return response.arrayBuffer().then(function (body) {
        s.inbox.push(new Uint8Array(body));
        s.closeCode = response.status;
      });
    }).catch(function (err) {
      console.error('limpet: ' + err.message);
      s.closeCode = 1006;
    });
    return limpet.lastId;
  },
};

autoAddDeps(LimpetLibrary, '$limpet');
mergeInto(LibraryManager.library, LimpetLibrary);
