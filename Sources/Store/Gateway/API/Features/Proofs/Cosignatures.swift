package import Transparency

/// The witnesses' recent signatures and health, shared by all loops of a gateway.
package struct Cosignatures: Sendable {
    package enum Progress: Equatable, Sendable {
        /// Every witness that works has signed the checkpoint.
        case complete
        case pending
        /// A witness has signed a later checkpoint instead, and will never sign this one.
        case superseded
    }

    /// Checkpoints whose cosignatures are kept. The oldest are dropped.
    private static let limit: Int = 8

    package var witnesses: [WitnessStatus] = []
    /// Signature lines by the witness's index, the oldest checkpoint first.
    private var signed: [(body: NoteBody, lines: [Int: String])] = []

    package init() {}

    package mutating func add(_ line: String, ofWitness witness: Int, to body: NoteBody) {
        if let index = signed.firstIndex(where: { $0.body == body }) {
            signed[index].lines[witness] = line
            return
        }
        signed.append((body, [witness: line]))
        if signed.count > Self.limit { signed.removeFirst() }
    }

    /// `proof` ends with a signed checkpoint.
    package func progress(of proof: [UInt8]) -> Progress {
        guard !witnesses.isEmpty, let body = NoteBody(endOf: proof) else { return .complete }
        let lines: [Int: String] = lines(of: body)
        let awaited: [Int] = witnesses.indices.filter {
            lines[$0] == nil && witnesses[$0].failures == 0
        }
        if awaited.contains(where: { witnesses[$0].signedSize > body.size }) { return .superseded }
        return awaited.isEmpty ? .complete : .pending
    }

    /// The proof with the cosignatures of its checkpoint.
    package func added(to proof: [UInt8]) -> [UInt8] {
        guard !signed.isEmpty, let body = NoteBody(endOf: proof) else { return proof }
        return lines(of: body).values.sorted().reduce(into: proof) { $0 += "\($1)\n".utf8 }
    }

    private func lines(of body: NoteBody) -> [Int: String] {
        signed.first { $0.body == body }?.lines ?? [:]
    }
}
