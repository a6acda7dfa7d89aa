import Bytes
package import Records

/// Who votes from an entry of the log on, until the next change.
package struct VoterChange: Equatable, Sendable {
    package struct Voter: Equatable, Sendable {
        package let id: NodeID
        /// The disk that has the vote; unknown while the log names none.
        package let incarnation: Identifier

        package init(id: NodeID, incarnation: Identifier) {
            self.id = id
            self.incarnation = incarnation
        }
    }

    /// The entry that set them.
    package let index: LogIndex
    /// Its term; zero where a record of an earlier release names the change.
    package let term: Term
    package let voters: [Voter]

    package var nodes: [NodeID] { voters.map(\.id) }

    package init(index: LogIndex, term: Term = .zero, voters: [Voter]) {
        self.index = index
        self.term = term
        self.voters = voters
    }

    package init(index: LogIndex, term: Term = .zero, members: [Membership.Row]) {
        self.init(
            index: index, term: term,
            voters: members.filter { $0.role == .voter }.map {
                Voter(id: $0.id, incarnation: $0.incarnation)
            })
    }
}

/// The two newest changes of the voters in a log, the older one in front. No more can matter to who
/// repairs its end: a change begins after the one before it is committed, and the node has every change
/// under which its acknowledgement counted (`Consensus.advanceCommit`).
enum VoterChanges {
    static let kept = 2
    /// Bytes in a persist record, which has to fit into one sector.
    static let encodedSize = termsOffset + 8 * kept
    /// Behind the rows, where earlier releases have zeros.
    private static let termsOffset = 24 + rowSize * (Limits.members + 1)
    private static let rowSize = 24

    /// Writes them to `offset`. One voter comes or goes with a change, so both are one list, whose rows
    /// say in which of the two they vote.
    static func put(_ changes: [VoterChange], into bytes: inout [UInt8], at offset: Int) {
        precondition(changes.count <= kept, "\(changes.count) changes of the voters")
        var rows: [(voter: VoterChange.Voter, votes: UInt32)] = []
        for (place, change) in changes.enumerated() {
            bytes.put(littleEndian: change.index.value, at: offset + place * 8)
            bytes.put(littleEndian: change.term.value, at: offset + termsOffset + place * 8)
            for voter in change.voters {
                if let known = rows.firstIndex(where: { $0.voter.id == voter.id }) {
                    // A disk that is named later was that disk before.
                    rows[known] = (voter, rows[known].votes | 1 << place)
                } else {
                    rows.append((voter, 1 << place))
                }
            }
        }
        precondition(rows.count <= Limits.members + 1, "\(rows.count) voters in two changes")
        bytes.put(littleEndian: UInt32(rows.count), at: offset + 16)
        for (place, row) in rows.enumerated() {
            let begin = offset + 24 + place * rowSize
            bytes.put(littleEndian: row.voter.id.value, at: begin)
            bytes.put(littleEndian: row.votes, at: begin + 4)
            bytes.put(littleEndian: row.voter.incarnation.high, at: begin + 8)
            bytes.put(littleEndian: row.voter.incarnation.low, at: begin + 16)
        }
    }

    /// nil when the bytes are none.
    static func read(_ bytes: Span<UInt8>, at offset: Int) -> [VoterChange]? {
        let count = Int(bytes.littleEndian(UInt32.self, at: offset + 16))
        guard count <= Limits.members + 1 else { return nil }
        return (0..<kept).compactMap { place in
            let index = LogIndex(bytes.littleEndian(at: offset + place * 8))
            guard index > .zero else { return nil }
            let begins = (0..<count).map { offset + 24 + $0 * rowSize }
            return VoterChange(
                index: index, term: Term(bytes.littleEndian(at: offset + termsOffset + place * 8)),
                voters: begins.compactMap { begin in
                    guard bytes.littleEndian(UInt32.self, at: begin + 4) >> place & 1 == 1 else {
                        return nil
                    }
                    return VoterChange.Voter(
                        id: NodeID(bytes.littleEndian(at: begin)),
                        incarnation: Identifier(bytes, at: begin + 8))
                })
        }
    }
}
