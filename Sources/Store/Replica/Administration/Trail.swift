import Bytes
import Ledger
import PeerWire
import Records
import SegmentLog

// Invariant: a change without a record of its own follows its record in the log, so it is never
// committed without it.

extension ReplicatedLog {
    /// `record`, with the old and new values, under the application that the command concerns. If there are
    /// several, each gets a record of its part first.
    mutating func completed(
        _ record: [UInt8], of request: CommandRequest, ending tokens: [TokenID] = [],
        _ turn: inout Turn
    ) -> [UInt8] {
        let command = request.command
        let effect = ChangeEffect(
            of: command.change, in: ledger, owner: owner(namedBy: command.change, &turn))
        guard var filed = FiledRecord(record) else { return record }
        filed.origin = RecordOrigin(at: 0, in: request.record.span)
        for part in effect.parts {
            propose(
                filed.part(under: part.application, part.changes, as: effect.partAction),
                by: command.author, &turn)
        }
        let author = ledger.directory.authority(of: command.author, application: "")
        let actsEverywhere = author?.kind == .session && author?.administersCluster == true

        filed.application =
            effect.application ?? (actsEverywhere ? "" : nil)
        (filed.changes, filed.endedTokens) = (effect.changes, tokens)
        return filed.stored ?? record
    }

    /// Records a change of the cluster that is proposed next.
    mutating func record(
        _ action: String, subject: String, _ changes: SettingChanges, of command: ClusterCommand,
        with change: DirectoryCommand.Change = .look(at: []), _ turn: inout Turn
    ) {
        let user = ledger.directory.session(command.author)?.user
        var filed = FiledRecord(
            action, subject: subject, writtenBy: Writer.text(command.author, user: user))
        (filed.changes, filed.origin) = (changes, command.origin)
        propose(filed, by: command.author, with: change, &turn)
    }

    /// An entry that only has a record.
    mutating func propose(
        _ record: FiledRecord, by author: TokenID,
        with change: DirectoryCommand.Change = .look(at: []), _ turn: inout Turn
    ) {
        guard var body = record.stored else { return }
        RecordEncoder.decide(revision: Revision(1), salts: salts, at: 0, in: &body)
        DirectoryCommand(
            request: Identifier(
                high: FiledRecord.lastingRequest, low: catalogue.lastIndex.next.value),
            author: author, change: change
        )
        .append(to: &body)
        propose(.directory, records: 1, body: body, &turn)
    }

    /// The application of the event that a change is about; empty if none is known.
    private mutating func owner(namedBy change: DirectoryCommand.Change, _ turn: inout Turn)
        -> String
    {
        switch change {
        case .addHold(let id, _), .removeHold(let id):
            (try? application(ofEvent: id.uniqueID, &turn)) ?? ""
        case .erase(let id, _): (try? application(ofEvent: id, &turn)) ?? ""
        default: ""
        }
    }
}
