/// Compresses one stream piece by piece.
package protocol StreamCompressor: AnyObject {
    /// The name of its format in `Content-Encoding`.
    var coding: String { get }
    var heldBytes: Int { get }

    /// Appends what there is of the compressed `bytes` to `output`. Nothing may follow the end.
    func pack(_ bytes: Span<UInt8>, flush: FlushMode, to output: inout [UInt8])
}

/// The handling of the bytes that a compressor still buffers.
package enum FlushMode: Sendable {
    /// They wait for more.
    case none
    /// All are written, so that a reader has everything so far.
    case all
    /// All are written, and the end.
    case end
}
