import Bytes
import Compression
import Gateway
import HTTPWire
import Records

// Bodies that come as gzip, and answers that go out as gzip or zstd. Both are work of the loop, a piece in each turn; further
// pieces come through the queue of long requests (`canGoOn`).

extension GatewayServer {
    /// Admits a whole request, once its body is unpacked.
    func takeBody(_ connection: ClientConnection, now: Instant) {
        connection.unpacking = core.decompression(
            connection.http, isIdentified: connection.isIdentified, at: moment(now))
        guard connection.unpacking == nil else { return unpack(connection, now: now) }
        admitAsUTF8(connection, now: now)
    }

    /// Converts the body from its declared charset, if it needs that, and admits the request. A body
    /// that cannot be converted is refused later, as invalid UTF-8.
    private func admitAsUTF8(_ connection: ClientConnection, now: Instant) {
        guard let (charset, limit) = core.declaredCharset(connection.http),
            let text = TextDecoder.decode(
                connection.http.bytes.span.copy(connection.http.body), charset: charset)
        else { return admit(connection, isOversized: false, now: now) }
        connection.http.replaceBody(connection.http.bytesBeforeBody + text)
        admit(connection, isOversized: text.count > limit, now: now)
    }

    /// Unpacks a piece of the body.
    func unpack(_ connection: ClientConnection, now: Instant) {
        guard let unpacking = connection.unpacking else { return }
        let end = Self.now.advanced(byNanoseconds: GatewayLimits.turnNanoseconds)
        var progress = BodyDecompression.Progress.unfinished
        while progress == .unfinished {
            progress = unpacking.advance(connection.http.bytes.span, connection.http.body)
            if progress == .unfinished, Self.now >= end { return queue(connection) }
        }
        connection.unpacking = nil
        switch progress {
        case .whole:
            connection.http.replaceBody(unpacking.takeBuffer())
            admitAsUTF8(connection, now: now)
        case .tooLarge: admit(connection, isOversized: true, now: now)
        case .malformed, .unfinished:
            refuse(BodyDecompression.malformed, on: unpacking.surface, connection, now: now)
        }
    }

    /// A compressor for the current response; nil if the client accepts no coding or is not
    /// authenticated, or if connections already hold too much memory.
    func compressor(
        for connection: ClientConnection, waitsForEvents: Bool = false
    ) -> (any StreamCompressor)? {
        let (head, bytes) = (connection.http.head, connection.http.bytes)
        guard connection.isIdentified, head.minorVersion == 1, connection.http.canStream,
            heldBytes < configuration.memory.packingBytes,
            let coding = ContentCoding.preferred(head, bytes.span, waitsForEvents: waitsForEvents)
        else { return nil }
        // Higher levels make a tenth less of events, in twice the time.
        return coding == .zstd ? ZstandardStream() : Deflation(level: 1, isSmall: true)
    }

    /// A piece of the answer as the client gets it; with `.all` it can read all of that at once.
    func pack(
        _ piece: ArraySlice<UInt8>, _ connection: ClientConnection, flush: FlushMode = .all
    ) -> [UInt8] {
        guard let compressor = connection.compressor else { return Array(piece) }
        var packed: [UInt8] = []
        compressor.pack(piece.span, flush: flush, to: &packed)
        return packed
    }

    /// Finishes a compressed response, and returns its last bytes.
    func endPacking(_ connection: ClientConnection) -> [UInt8] {
        defer { connection.compressor = nil }
        return pack([], connection, flush: .end)
    }

    /// The headers of a response whose compression depends on `Accept-Encoding`.
    func codingHeaders(_ compressor: (any StreamCompressor)?) -> [(StaticString, String)] {
        guard let compressor else { return [("Vary", "Accept-Encoding")] }
        return [("Vary", "Accept-Encoding"), ("Content-Encoding", compressor.coding)]
    }
}
