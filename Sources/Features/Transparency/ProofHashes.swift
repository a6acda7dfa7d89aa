import Bytes
import Crypto

/// The hashes in the text of a proof: one on each line, in Base64.
enum ProofHashes {
    static func lines(of hashes: [Digest]) -> [String] {
        hashes.map { hash in
            var bytes: [UInt8] = []
            hash.append(to: &bytes)
            return Base64.encode(bytes)
        }
    }

    /// nil unless every line is a hash.
    static func parse(_ lines: ArraySlice<Substring>) -> [Digest]? {
        var hashes: [Digest] = []
        for line in lines {
            guard let hash = Base64.decode(String(line)), hash.count == Digest.byteCount else {
                return nil
            }
            hashes.append(Digest(hash))
        }
        return hashes
    }
}
