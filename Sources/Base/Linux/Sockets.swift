internal import CLinux
internal import Glibc

/// What one non-blocking read or write did.
package enum Transfer: Equatable, Sendable {
    /// So many bytes moved, at least one.
    case count(Int)
    /// Nothing can move now; wait until the poller says so.
    case wouldBlock
    /// Read: the peer ends its direction. Write: the peer is gone.
    case closed
}

/// A TCP socket that accepts connections.
package struct ListeningSocket: ~Copyable, Sendable {
    package let descriptor: FileDescriptor

    /// Connections that the kernel holds before they are accepted; beyond it, clients retry.
    package static let backlog: Int32 = 4_096

    /// Binds and listens, with SO_REUSEADDR. Port 0 lets the kernel choose.
    package init(_ address: SocketAddress) throws(SystemError) {
        let length = UInt32(address.bytes.count)
        let number =
            unsafe address.isEveryAddress
            ? daybook_listen_everywhere(address.bytes, length, Self.backlog)
            : daybook_listen(address.bytes, length, Self.backlog)
        descriptor = FileDescriptor(adopting: try checked(number, "listen on \(address)"))
    }

    /// Makes the kernel's table of this process's descriptors long enough for `count` connections, where the
    /// process may have so many. It grows by doubling, and all threads wait for that, 10 ms and more.
    package func reserveDescriptors(_ count: Int) {
        _ = daybook_reserve_descriptors(descriptor.number, Int32(count))
    }

    /// Bounds what the kernel keeps for each connection to come: `received` bytes that were not read, and
    /// `unsent` ones that the peer has no room for. Without it a peer decides, up to megabytes.
    package func limitBuffers(received: Int, unsent: Int) throws(SystemError) {
        _ = try checked(
            daybook_limit_buffers(descriptor.number, Int32(received), Int32(unsent)),
            "limit the buffers")
    }

    /// The next waiting connection, nil when none waits. The caller tries again on a SystemError
    /// that is about one connection, and pauses on one that says descriptors ran out.
    package func accept() throws(SystemError) -> StreamSocket? {
        while true {
            let number = daybook_accept(descriptor.number)
            switch -number {
            case EAGAIN: return nil
            // The connection was reset while it waited: the next one is not concerned.
            case EINTR, ECONNABORTED, EPROTO: continue
            default: return StreamSocket(FileDescriptor(adopting: try checked(number, "accept")))
            }
        }
    }

    package consuming func close() throws(SystemError) { try descriptor.close() }

    /// The port that was bound.
    package func localPort() throws(SystemError) -> UInt16 {
        try portOf(descriptor.number)
    }
}

/// A connected, or connecting, non-blocking byte stream, in plain bytes or by TLS.
package struct StreamSocket: ~Copyable, Sendable {
    package let descriptor: FileDescriptor
    private let session: TLSSession?
    private var tls: TLSSession? { session?.isBypassed == true ? nil : session }

    /// Least room that a read makes behind the bytes that are there.
    package static let leastReadBytes = 4_096

    package init(_ descriptor: consuming FileDescriptor) {
        self.descriptor = descriptor
        session = nil
    }

    private init(_ descriptor: consuming FileDescriptor, _ tls: TLSSession) {
        self.descriptor = descriptor
        session = tls
    }

    /// The same stream by TLS, as the end that accepted it.
    package consuming func accepting(by context: TLSContext) throws(TLSFailure) -> StreamSocket {
        try secured(by: context, accepts: true, expects: nil)
    }

    /// Lets an accepted TLS stream go on unencrypted if it begins like an HTTP request. Call it
    /// before the first read.
    package func detectPlainHTTP() { session?.detectsPlainHTTP = true }

    package var isEncrypted: Bool { tls != nil }

    /// The same stream by TLS, as the end that connects. The certificate must be that of `name`, a
    /// DNS name or address, where one is given.
    package consuming func connecting(
        by context: TLSContext, to name: String? = nil
    ) throws(TLSFailure) -> StreamSocket {
        try secured(by: context, accepts: false, expects: name)
    }

    private consuming func secured(
        by context: TLSContext, accepts: Bool, expects name: String?
    ) throws(TLSFailure) -> StreamSocket {
        let session = try TLSSession(
            context, descriptor: descriptor.number, accepts: accepts, expects: name)
        return StreamSocket(descriptor, session)
    }

    /// Whether the handshake of TLS is over; true in plain bytes.
    package var isReady: Bool { tls?.isReady ?? true }

    /// Whether bytes were received that the poller does not tell of: read on.
    package var hasPending: Bool { tls?.hasPending ?? false }

    /// Whether a write that would block waits for the peer to say something (TLS alone).
    package var writeAwaitsPeer: Bool { tls?.writeAwaitsPeer ?? false }

    /// The common name in the peer's certificate; nil in plain bytes, and before the handshake.
    package var certifiedName: String? { tls?.peerName }

    /// The peer's certificate; nil in plain bytes, and before the handshake.
    package var certificate: TLSCertificate? { tls?.peerCertificate }

    /// The server's certificates; nil in plain bytes, and before the handshake.
    package func presentedChain(for name: String, trusts: [TLSContext]) -> PresentedChain? {
        tls?.presentedChain(for: name, trusts: trusts)
    }

    /// Why TLS ended the connection.
    package var tlsFailure: TLSSessionFailure? { tls?.failure }

    /// Begins to connect, with TCP_NODELAY. Once it is writable, `connectResult` decides.
    package static func connect(to address: SocketAddress) throws(SystemError) -> StreamSocket {
        let number = unsafe daybook_connect(address.bytes, UInt32(address.bytes.count))
        return StreamSocket(
            FileDescriptor(adopting: try checked(number, "connect to \(address)")))
    }

    /// Two ends of one stream inside this process.
    package static func pair() throws(SystemError) -> SocketPair {
        var numbers: [Int32] = [-1, -1]
        _ = try checked(unsafe daybook_socket_pair(&numbers), "socketpair")
        return SocketPair(
            first: StreamSocket(FileDescriptor(adopting: numbers[0])),
            second: StreamSocket(FileDescriptor(adopting: numbers[1])))
    }

    /// Throws why the attempt to connect failed; returns when it succeeded. Ask when writable.
    package func connectResult() throws(SystemError) {
        _ = try checked(daybook_connect_result(descriptor.number), "connect")
    }

    /// Appends at most `limit` bytes of what the peer sent.
    ///
    /// The room offered is the spare capacity of `bytes`, at least `leastReadBytes`, so a buffer
    /// that meets large bodies grows by itself and an idle connection's stays small.
    package func read(
        into bytes: inout [UInt8], limit: Int = 1_048_576
    ) throws(SystemError) -> Transfer {
        precondition(limit > 0, "a read of \(limit) bytes")
        let room = min(max(bytes.capacity - bytes.count, Self.leastReadBytes, bytes.count), limit)
        guard session?.detectProtocol() ?? true else { return .wouldBlock }
        if let tls { return tls.read(into: &bytes, room: room) }
        let number = descriptor.number
        var result = 0
        bytes.append(addingCapacity: room) { output in
            unsafe output.withUnsafeMutableBufferPointer { buffer, count in
                result = unsafe daybook_receive(number, buffer.baseAddress, min(buffer.count, room))
                count = max(result, 0)
            }
        }
        switch Int32(-result) {
        case EAGAIN: return .wouldBlock
        case 0, ECONNRESET, ETIMEDOUT, EPIPE: return .closed
        default: return .count(try checked(result, "recv"))
        }
    }

    /// Sends bytes from `offset` on, as many as the kernel takes. Never raises SIGPIPE.
    package func write(
        _ bytes: [UInt8], from offset: Int = 0
    ) throws(SystemError) -> Transfer {
        precondition(offset >= 0 && offset < bytes.count, "byte \(offset) of \(bytes.count)")
        if let tls { return tls.write(bytes, from: offset) }
        let number = descriptor.number
        let result = unsafe bytes.withUnsafeBytes { buffer in
            let rest = unsafe UnsafeRawBufferPointer(rebasing: buffer[offset...])
            return unsafe daybook_send(number, rest.baseAddress, rest.count)
        }
        switch Int32(-result) {
        case EAGAIN: return .wouldBlock
        case ECONNRESET, EPIPE, ETIMEDOUT: return .closed
        default: return .count(try checked(result, "send"))
        }
    }

    /// Bytes that were written and that the peer has not acknowledged yet; 0 if that is unknown.
    package var unacknowledgedBytes: Int {
        max(Int(daybook_unacknowledged_bytes(descriptor.number)), 0)
    }

    /// Ends the connection when the peer has not acknowledged sent bytes for so long (RFC 5482), so
    /// that a link that was cut is found and opened anew. Without effect inside this process.
    package func limitSilence(milliseconds: UInt32) {
        _ = daybook_limit_silence(descriptor.number, milliseconds)
    }

    /// Sets whether closing the socket, or the end of the process, resets the connection.
    package func resetAtClose(_ isOn: Bool) throws(SystemError) {
        _ = try checked(daybook_reset_at_close(descriptor.number, isOn ? 1 : 0), "setsockopt")
    }

    /// Whether a read that returned `closed` met a reset or a timeout, and not the peer's orderly end.
    /// Valid only while this end has not shut down its own direction.
    package var wasReset: Bool { daybook_connection_is_over(descriptor.number) == 1 }

    /// Tells the peer that nothing more will be sent. False when it is gone already.
    @discardableResult
    package func shutdownWrite() throws(SystemError) -> Bool {
        tls?.endOutput()
        let result = daybook_shutdown_write(descriptor.number)
        if -result == ENOTCONN { return false }
        _ = try checked(result, "shutdown")
        return true
    }

    /// Whether both ends have closed and the peer has acknowledged every byte. Throws after a reset, by
    /// which a peer says that it left bytes unread (RFC 1122 section 4.2.2.13). A read would take that
    /// error away: ask first.
    package func hasEndedInOrder() throws(SystemError) -> Bool {
        let isOver = try checked(daybook_connection_is_over(descriptor.number), "getsockopt") == 1
        _ = try checked(daybook_connect_result(descriptor.number), "send")
        return isOver
    }

    package consuming func close() throws(SystemError) { try descriptor.close() }

    package func localPort() throws(SystemError) -> UInt16 {
        try portOf(descriptor.number)
    }

    /// The other end as `host:port`, numeric, IPv6 in brackets.
    package func peerName() throws(SystemError) -> String {
        try nameOf(descriptor.number, peer: true)
    }
}

/// Two connected sockets.
package struct SocketPair: ~Copyable, Sendable {
    package let first: StreamSocket
    package let second: StreamSocket

    /// Gives each end an owner of its own.
    package consuming func split<Value>(
        _ body: (consuming StreamSocket, consuming StreamSocket) throws -> Value
    ) rethrows -> Value {
        try body(first, second)
    }
}

private func nameOf(_ number: Int32, peer: Bool) throws(SystemError) -> String {
    var text = [CChar](repeating: 0, count: 128)
    let code = unsafe daybook_socket_name(number, peer ? 1 : 0, &text, text.count)
    _ = try checked(code, peer ? "getpeername" : "getsockname")
    return String(decoding: text.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self)
}

private func portOf(_ number: Int32) throws(SystemError) -> UInt16 {
    let name = try nameOf(number, peer: false)
    guard let colon = name.lastIndex(of: ":"), let port = UInt16(name[name.index(after: colon)...])
    else { throw SystemError(call: "port of \(name)", code: EAFNOSUPPORT) }
    return port
}
