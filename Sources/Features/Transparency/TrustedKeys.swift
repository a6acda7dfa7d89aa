import Bytes
import Crypto

/// The keys whose signatures a verifier demands on a checkpoint: the log's, and each witness's.
package struct TrustedKeys: Sendable {
    /// A checkpoint that all the keys have signed.
    package struct Verified: Sendable {
        package let checkpoint: Checkpoint
        /// The names of the witnesses.
        package let witnesses: [String]
        /// Signatures of other keys, which nobody has checked.
        package let otherSignatureCount: Int
    }

    /// Signatures of one note. With more it is malformed.
    private static let signatureLimit: Int = 100
    private static let dash: [UInt8] = Array("\u{2014}".utf8)

    package let log: LogKey
    package let witnesses: [LogKey]

    package init(log: LogKey, witnesses: [LogKey] = []) {
        self.log = log
        self.witnesses = witnesses
    }

    /// Parses a signed note strictly, and checks its origin and the signatures of all keys.
    package func verify(note bytes: [UInt8]) throws(ProofError) -> Verified {
        guard bytes.count <= Checkpoint.longestNote,
            let note = String(validating: bytes, as: UTF8.self),
            var unchecked = Self.signatures(of: bytes)
        else { throw ProofError(.malformed) }
        let checkpoint: Checkpoint
        do { checkpoint = try Checkpoint(note: note, signedBy: log) } catch {
            throw ProofError(error)
        }
        guard checkpoint.origin.utf8.elementsEqual(log.name.utf8) else {
            throw ProofError("its checkpoint is of another log than the key")
        }
        let all: [Signature] = unchecked
        for witness in witnesses {
            let own: [Signature] = all.filter { $0.isBy(witness) }
            guard !own.isEmpty else {
                throw ProofError("the witness \(witness.name) has not signed its checkpoint")
            }
            guard own.allSatisfy({ Cosignature.isGood($0.line, of: note, by: witness) }) else {
                throw ProofError("the signature of the witness \(witness.name) is wrong")
            }
        }
        unchecked.removeAll { signature in ([log] + witnesses).contains(where: signature.isBy) }
        return Verified(
            checkpoint: checkpoint, witnesses: witnesses.map(\.name),
            otherSignatureCount: unchecked.count)
    }

    private struct Signature {
        let line: String
        let name: ArraySlice<UInt8>
        let keyID: [UInt8]

        func isBy(_ key: LogKey) -> Bool { name.elementsEqual(key.name.utf8) && keyID == key.id }
    }

    /// nil unless each line after the last empty one is a signature in its only spelling.
    private static func signatures(of note: [UInt8]) -> [Signature]? {
        guard note.last == 0x0A, note.allSatisfy({ $0 >= 0x20 || $0 == 0x0A }) else { return nil }
        let lines: [ArraySlice<UInt8>] = note.dropLast().split(
            separator: 0x0A, omittingEmptySubsequences: false)
        guard let gap = lines.lastIndex(where: \.isEmpty), lines.count - gap - 1 <= signatureLimit
        else { return nil }
        var signatures: [Signature] = []
        for line in lines[(gap + 1)...] {
            let parts: [ArraySlice<UInt8>] = line.split(
                separator: 0x20, omittingEmptySubsequences: false)
            guard parts.count == 3, parts[0].elementsEqual(dash), !parts[1].isEmpty,
                !parts[1].contains(UInt8(ascii: "+")),
                let bytes = Base64.decode(String(decoding: parts[2], as: UTF8.self)),
                bytes.count > 4, Base64.encode(bytes).utf8.elementsEqual(parts[2])
            else { return nil }
            signatures.append(
                Signature(
                    line: String(decoding: line, as: UTF8.self), name: parts[1],
                    keyID: Array(bytes[..<4])))
        }
        return signatures
    }
}

/// Why a file proves nothing.
package struct ProofError: Error, Equatable, Sendable {
    /// The error message. It has no text from the file that could harm a terminal.
    package let reason: String

    package init(_ reason: String) { self.reason = reason }

    package init(_ defect: Checkpoint.Defect) {
        switch defect {
        case .malformed: reason = "its checkpoint is damaged"
        case .unsigned: reason = "its checkpoint is not signed with this key"
        case .forged: reason = "the signature of its checkpoint is wrong"
        case .unverifiable:
            reason =
                "its signature cannot be checked here: OpenSSL has no Ed25519. "
                + "Verify it on another host"
        }
    }
}
