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

    /// A command's result.
    static func json(
        _ reply: CommandAnswer, secret: String?, erasedThrough: LogIndex = .zero
    ) -> JSONObject {
        switch reply {
        case .created(let id):
            ["id": id.description, "token": secret?.contains("_\(id)_") == true ? secret : nil]
        case .revoked(let id): ["id": id.description, "revoked": true]
        case .compacting(let run): ["run": run.value]
        case .held: ["held": true]
        case .released: ["held": false]
        case .user(let id): ["id": id.description]
        case .session(let id): ["id": id.description]
        case .changed: ["changed": true]
        case .erased(let events):
            // The leader sends its status before its reply, so this is at or after the erasure.
            [
                "erased": true, "events": events,
                "log_index": erasedThrough > .zero ? erasedThrough.value : nil,
            ]
        }
    }

    /// A page of what a compaction would do.
    static func response(_ estimate: CompactionEstimate, _ state: GatewayState) -> Response {
        let segments = estimate.rows.map { row in
            var segment: JSONObject = [
                "first_index": row.firstIndex.value, "generation": row.generation,
                "events_kept": row.kept,
            ]
            segment += CompactionJSON.json(row.figures)
            return segment
        }
        var object: JSONObject = [
            "dry_run": true, "segments": segments,
            "effect": estimate.effect.map(CompactionJSON.effectView),
        ]
        if let losses = estimate.readers {
            let readers = losses.filter { !$0.isSpared }.compactMap {
                ListedReaders.view($0, state)
            }
            let awaited = losses.filter(\.isSpared).compactMap { ListedReaders.view($0, state) }
            let incidents = losses.filter { $0.id == ListedReaders.incidentsID }
                .reduce(UInt64(0)) { $0.saturatingAdd($1.revisions) }
            object += [
                "readers": readers, "waits_for": awaited.isEmpty ? nil : awaited,
                "incidents_affected": incidents > 0 ? incidents : nil,
            ]
        }
        if let drop = estimate.drop {
            object += drop.events.json
            object += [
                "holds_affected": drop.heldCount, "held_unique_ids": drop.heldIDs,
                "case_holds": drop.caseHolds,
            ]
        }
        object.add("next", estimate.next == 0 ? RawJSON.null : estimate.next)
        return .json(object)
    }

    /// A page of the legal holds.
    static func response(_ page: HoldsPage) -> Response {
        let holds: [JSONObject] = page.rows.map {
            [
                "unique_id": String(decoding: $0.uniqueID, as: UTF8.self), "reason": $0.reason,
                "author": $0.author.description, "since": $0.since,
            ]
        }
        return .json(["holds": holds, "more": page.hasMore])
    }
}
