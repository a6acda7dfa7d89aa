import Bytes
import Diagnosis
import JSON
import Ledger
import PeerWire
import Records

/// The results of compactions, legal holds and erasures.
enum RetentionJSON {
    static let runSchema: Schema = .object([.required("run", .integer())])

    static let erasedSchema: Schema = .object([
        .required("erased", .constant(true)), .required("events", .integer()),
        .optional("log_index", .integer()),
    ])

    static func heldSchema(_ isHeld: Bool) -> Schema {
        .object([.required("held", .constant(isHeld))])
    }

    static let estimateSchema: Schema = .object([
        .required("dry_run", .constant(true)),
        .required(
            "segments",
            .array(
                .object(
                    [
                        .required("first_index", .integer()), .required("generation", .integer()),
                        .required("events_kept", .integer()),
                    ] + CompactionJSON.figures))), .required("next", .nullable(.integer())),
        .optional("effect", .of(CompactionEffectView.self)),
        .optional("readers", .array(.of(ReaderLossView.self))),
        .optional("waits_for", .array(.of(ReaderLossView.self))),
        .optional("incidents_affected", .integer()),
        .optional("events_dropped", .integer()),
        .optional(
            "dropped_sequences",
            .array(.object([.required("first", .integer()), .required("last", .integer())]))),
        .optional("holds_affected", .integer()), .optional("held_unique_ids", .array(.text())),
        .optional("case_holds", .array(.text())),
    ])

    static let holdsSchema: Schema = .object([
        .required(
            "holds",
            .array(
                .object([
                    .required("unique_id", .text()), .required("reason", .text()),
                    .required("author", .id), .required("since", .time),
                ]))), .required("more", .flag),
    ])

    /// Appends a command's result as a JSON object.
    static func append(
        _ reply: CommandAnswer, secret: String?, erasedThrough: LogIndex = .zero,
        to output: inout [UInt8]
    ) {
        var object = JSONObjectWriter(to: &output)
        switch reply {
        case .created(let id):
            object.member("id", id.description, to: &output)
            if let secret, secret.contains("_\(id)_") {
                object.member("token", secret, to: &output)
            }
        case .revoked(let id):
            object.member("id", id.description, to: &output)
            object.member("revoked", true, to: &output)
        case .compacting(let run): object.member("run", run.value, to: &output)
        case .held: object.member("held", true, to: &output)
        case .released: object.member("held", false, to: &output)
        case .user(let id): object.member("id", id.description, to: &output)
        case .session(let id): object.member("id", id.description, to: &output)
        case .changed: object.member("changed", true, to: &output)
        case .erased(let events):
            object.member("erased", true, to: &output)
            object.member("events", events, to: &output)
            // The leader sends its status before its reply, so this is at or after the erasure.
            if erasedThrough > .zero {
                object.member("log_index", erasedThrough.value, to: &output)
            }
        }
        object.close(to: &output)
    }

    /// A page of what a compaction would do.
    static func response(_ estimate: CompactionEstimate, _ state: GatewayState) -> Response {
        var body: [UInt8] = []
        var object = JSONObjectWriter(to: &body)
        object.member("dry_run", true, to: &body)
        object.name("segments", to: &body)
        var array = JSONArrayWriter(to: &body)
        for row in estimate.rows {
            array.element(to: &body)
            var segment = JSONObjectWriter(to: &body)
            segment.member("first_index", row.firstIndex.value, to: &body)
            segment.member("generation", UInt64(row.generation), to: &body)
            segment.member("events_kept", row.kept, to: &body)
            CompactionJSON.append(row.figures, &segment, to: &body)
            segment.close(to: &body)
        }
        array.close(to: &body)
        if let effect = estimate.effect {
            object.name("effect", to: &body)
            CompactionJSON.effectView(effect).appendJSON(to: &body)
        }
        if let losses = estimate.readers {
            object.name("readers", to: &body)
            losses.filter { !$0.isSpared }.compactMap { ListedReaders.view($0, state) }.appendJSON(
                to: &body)
            let awaited = losses.filter(\.isSpared).compactMap { ListedReaders.view($0, state) }
            if !awaited.isEmpty {
                object.name("waits_for", to: &body)
                awaited.appendJSON(to: &body)
            }
            let incidents = losses.filter { $0.id == ListedReaders.incidentsID }
                .reduce(UInt64(0)) { $0.saturatingAdd($1.revisions) }
            if incidents > 0 { object.member("incidents_affected", incidents, to: &body) }
        }
        if let drop = estimate.drop {
            drop.events.append(in: &object, to: &body)
            object.member("holds_affected", drop.heldCount, to: &body)
            object.member("held_unique_ids", drop.heldIDs, to: &body)
            object.member("case_holds", drop.caseHolds, to: &body)
        }
        object.name("next", to: &body)
        if estimate.next == 0 {
            JSONWriter.appendNull(to: &body)
        } else {
            JSONWriter.append(estimate.next, to: &body)
        }
        object.close(to: &body)
        return .json(body)
    }

    /// A page of the legal holds.
    static func response(_ page: HoldsPage) -> Response {
        var body: [UInt8] = []
        var object = JSONObjectWriter(to: &body)
        object.name("holds", to: &body)
        var array = JSONArrayWriter(to: &body)
        for row in page.rows {
            array.element(to: &body)
            var hold = JSONObjectWriter(to: &body)
            hold.member(
                "unique_id", String(decoding: row.uniqueID, as: UTF8.self), to: &body)
            hold.member("reason", row.reason, to: &body)
            hold.member("author", row.author.description, to: &body)
            hold.member("since", RFC3339.text(row.since), to: &body)
            hold.close(to: &body)
        }
        array.close(to: &body)
        object.member("more", page.hasMore, to: &body)
        object.close(to: &body)
        return .json(body)
    }
}
