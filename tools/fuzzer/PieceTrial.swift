import Bytes
import Crypto
import Records
import Restoration

/// Checks that a piece of a backup is refused, or has the entries that its name promises.
enum PieceTrial {
    static func run(_ input: [UInt8]) {
        let text = String(decoding: input, as: UTF8.self)
        precondition(PieceName(text).map { "\($0)" } ?? text == text, "a name has two spellings")
        // The input is also tried as the first line, in front of an entry with a right checksum.
        let entry = Entry(
            kind: .noOperation, term: Term(1), after: nil, timestamp: Timestamp(microseconds: 1))
        for bytes in [input, input + [0x0A] + entry.bytes] {
            let name = PieceName(
                lastIndex: 1, previous: .zero, digest: Digest(SHA256().hash(bytes)))
            guard let piece = try? TailPiece(bytes, named: name) else { continue }
            precondition(piece.last.index.value == 1, "a piece ends elsewhere than its name says")
        }
    }
}
