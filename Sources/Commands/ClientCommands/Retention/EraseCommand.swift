import Bytes
package import CommandLine
import Diagnosis
import ExportFormat
import HTTPWire
import JSON
import Linux
import PeerWire
import Records

/// `daybook erase`: takes unique_ids with all their revisions out of the store, for good.
package enum EraseCommand {
    package static let commands: [Command] = [
        Command(
            words: ["erase"], operands: "[UNIQUE_ID...]", operandCount: 1, isLastOptional: true,
            repeatsLast: true,
            summary: "permanently erase events with all their revisions",
            details: """
                The events are hidden at once, and deleted from disk soon after. This cannot be undone,
                and nothing more can be recorded under their unique_ids. Events under a legal hold stay.

                To erase more than one event, first list the matches with --dry-run. Then repeat the
                command with their number as --at-most, and a --reason. A file of --ids-from needs no
                --at-most; its --dry-run only shows how the file is read.

                A text matches whole words, except at an end with a *, and may be in any revision. Start,
                duration, outcome and negations go by the current revision.

                --query and --search also erase Daybook's own records of exports, reads and
                subscriptions that quote the text, and list where else the text remains.

                In the file of --ids-from, spaces count. Exits with 1 if any id was refused.

                --wait checks the nodes as `daybook compact --wait` does, but exits with 3 if one is
                unchecked. With --receipt FILE, it saves checked_nodes, unchecked_nodes and checked_at
                in FILE.nodes.json, which is not signed.

                Fields of --search with --json:
                  records_checked   false if Daybook's own records could not be searched
                  records_erasable  the same as records_checked; see remaining for what stays
                  remaining         what still has the text, as /v1/erasures/records lists it, with the
                                    further kinds held-records and spared-records
                """,
            flags: Flag.selection + [
                .toggle("dry-run", "list the unique_ids that would be erased, and change nothing"),
                .value("at-most", "N", "erase nothing if more than N unique_ids match"), .reason,
                .value(
                    "ids-from", "FILE", "erase these unique_ids, one a line (- for standard input)"),
                .value(
                    "receipt", "FILE", "save a signed proof of the erasure, for `daybook verify`"),
                .waitForNodes, .json, .filter, .text, .textAttribute,
            ] + Flag.connection,
            examples: [
                "daybook erase nightly-import-17 --reason 'request 12' --wait",
                "daybook erase --query ada@example.com --dry-run",
                "daybook erase --query ada@example.com --at-most 7 --reason 'request 12'",
                "daybook erase --query script:Test --before 2026-01-01 --dry-run",
                "daybook erase --ids-from ids.txt --reason 'request 12' --receipt receipt.tar",
            ], isDestructive: { !$0.isSet("dry-run") }, run: run)
    ]

    static func run(_ arguments: Arguments) throws -> ExitCode {
        do {
            let code = try erase(arguments)
            if !arguments.isSet("dry-run") { try warnOfRemains(arguments) }
            return code
        } catch let failure as CommandFailure where failure.code == .notReady {
            // A leader that cannot read the event responds as if it were not ready.
            guard let view = try? ClusterView(asking: HTTPClient(arguments)), view.serves,
                !view.lostEntries.isEmpty
            else { throw failure }
            throw CommandFailure(
                .notReady,
                "the cluster serves, but no node can read the entries \(view.lostEntries). An event "
                    + "in their segment cannot be erased: run `daybook doctor` (\(failure))")
        }
    }

    /// Says on standard error where erased data may remain. `--wait` has named set-aside stores already.
    private static func warnOfRemains(_ arguments: Arguments) throws {
        let client = try HTTPClient(arguments)
        guard let status = try? ClusterView(asking: client) else { return }
        if !arguments.isSet("wait") {
            let nodes = CheckedNodes(ClusterState(view: status))
            StandardStream.error.write(nodes.setAsideWarnings(mayHave: "the bytes"))
        }
        OrphanedHosts.warn(status, client)
    }

    private static func erase(_ arguments: Arguments) throws -> ExitCode {
        let filters: [String] = try arguments.filters()
        if let term = arguments.value("search"), TextCondition(erasing: term) == nil {
            throw UsageError("--search is blank, and would match every event")
        }
        if let query = arguments.value("query") { return try erase(matching: query, arguments) }
        let selects =
            arguments.value("search") != nil || !filters.isEmpty
        let file: String? = arguments.value("ids-from")
        guard file != nil || !arguments.positional.isEmpty else {
            guard selects else {
                throw UsageError(
                    "nothing to erase: give a UNIQUE_ID, --query, --since, --before or --ids-from")
            }
            return try eraseMatching(arguments)
        }
        guard file != nil || !selects && !arguments.isSet("dry-run") else {
            throw UsageError(
                "UNIQUE_ID cannot be combined with --search, --filter, --since, --before or --dry-run"
            )
        }
        guard !selects else {
            throw UsageError(
                "--ids-from cannot be combined with --search, --filter, --since or --before")
        }
        guard arguments.value("attribute") == nil else {
            throw UsageError(
                "--attribute only limits --search. A single attribute cannot be erased: "
                    + "without --attribute, the whole event is")
        }
        guard arguments.value("at-most").flatMap({ UInt64($0) }) != 0 else {
            throw UsageError("--at-most 0 allows no erasure, so nothing was erased")
        }
        guard file == nil, arguments.positional.count == 1 else {
            return try eraseListed(in: file, arguments)
        }
        return try eraseOne(arguments.positional[0], arguments)
    }

    private static func eraseListed(in file: String?, _ arguments: Arguments) throws -> ExitCode {
        let most: UInt64? = try arguments.number("at-most", in: 1...UInt64(MatchedEvents.limit))
        guard file == nil || arguments.positional.isEmpty else {
            throw UsageError("UNIQUE_ID cannot be combined with --ids-from")
        }
        // The words of a reason without quotes must not be taken for unique_ids.
        guard file != nil || most != nil else {
            throw UsageError(
                "unexpected argument \"\(arguments.positional[1])\" for `erase`: to erase "
                    + "several unique_ids, confirm their number with --at-most")
        }
        if let file, arguments.isSet("dry-run") {
            let listed = try ListedIDs(file: file)
            StandardStream.output.write(arguments.isSet("json") ? listed.json : listed.text)
            if !arguments.isSet("json") { StandardStream.error.write(HeldMatches.closingNote) }
            return .done
        }
        let reason: String = try reason(arguments)
        let ids: [String] =
            try file.map { try ListedIDs(file: $0).ids }
            ?? ListedIDs(operands: arguments.positional).ids
        if let most, ids.count > most {
            throw CommandFailure(
                .refused,
                "\(ids.count) unique_ids are given, more than --at-most \(most): nothing was erased"
            )
        }
        try ErasureReceipt.validate(path: arguments.value("receipt"))
        return try erase(ids, foundBy: nil, reason, try HTTPClient(arguments), arguments)
    }

    private static func reason(_ arguments: Arguments) throws(UsageError) -> String {
        guard let reason = arguments.value("reason") else {
            throw UsageError("--reason is missing: say why, for the permanent record")
        }
        return reason
    }

    private static func eraseOne(_ id: String, _ arguments: Arguments) throws -> ExitCode {
        guard let reason = arguments.value("reason") else {
            let word: String = Printable.text(ShellWord.quoted(id))
            throw UsageError(
                "--reason is missing: say why the event with the unique_id \(word) is to be erased. "
                    + "To find the events that contain this text instead: "
                    + "daybook erase --search \(word) --dry-run")
        }
        try ErasureReceipt.validate(path: arguments.value("receipt"))
        let client = try HTTPClient(arguments)
        let answer = try JSONAnswer(try client.answer(to: ErasureRun.request(id, reason)))
        let events = answer.text("events", answer.document.root)
        let files: CheckedNodes? = try settle(through: logIndex(answer), client, arguments)
        if arguments.isSet("json") {
            StandardStream.output.write(json(answer, files) + [0x0A])
        } else {
            let start = StandardStream.output.isTerminal ? "erased 1 event" : "erased"
            let revisions = Counted.text(events, "revision is", "revisions are")
            StandardStream.output.write("\(start): \(revisions) hidden\(ending(files))")
        }
        BackupLines.printErasureNote(client)
        try saveReceipt(of: [id], files, client, arguments)
        return files?.exitCode ?? .done
    }

    /// The gateway's response, with the nodes that were checked.
    private static func json(_ answer: JSONAnswer, _ files: CheckedNodes?) -> [UInt8] {
        guard let files else { return answer.bytes }
        var object: JSONObject = [:]
        let names: [StaticString] = ["erased", "events", "log_index"]
        for name in names {
            guard let value = answer.member(name, answer.document.root) else { continue }
            object.add("\(name)", RawJSON(answer.raw(value)))
        }
        object += files.json
        return object.jsonBytes
    }

    /// An entry at or after the erasure.
    private static func logIndex(_ answer: JSONAnswer) -> UInt64 {
        UInt64(answer.text("log_index", answer.document.root)) ?? 0
    }

    private static func saveReceipt(
        of ids: [String], events: [UInt64] = [], records: [UInt64] = [], _ files: CheckedNodes?,
        _ client: HTTPClient,
        _ arguments: Arguments
    ) throws {
        guard let path = arguments.value("receipt") else { return }
        guard !ids.isEmpty || !events.isEmpty || !records.isEmpty else {
            return StandardStream.error.write("no receipt was written: nothing was erased\n")
        }
        try ErasureReceipt.save(of: ids, events: events, records: records, to: path, client)
        if let files { ErasureReceipt.save(files, beside: path) }
    }

    /// Waits for the files of the nodes that respond; nil if that was not asked for.
    /// Without an index, it waits for all erasures so far.
    private static func settle(
        through index: UInt64?, _ client: HTTPClient, _ arguments: Arguments
    ) throws -> CheckedNodes? {
        guard arguments.isSet("wait") else { return nil }
        let end: UInt64 =
            index == nil ? try nextSequence(client, consequence: "no node was checked") : 0
        // The last entry to wait for. Later erasures by other clients are ignored.
        var last: UInt64?
        let state: ClusterState = try Settling.wait(client) { state in
            guard state.includes(entry: index ?? 0), state.includes(eventsBefore: end) else {
                return false
            }
            last = last ?? state.applied
            return state.hasErased(through: last ?? .max)
        }
        return CheckedNodes(state)
    }

    /// The end of the log, which a replay from beyond it reports.
    /// `consequence` ends the message of a failure.
    private static func nextSequence(_ client: HTTPClient, consequence: String) throws -> UInt64 {
        do {
            let head = try client.send(HTTPRequest(target: "/v1/events?from=\(UInt64(1) << 52)"))
            let body: [UInt8] = try client.collectBody(limit: HTTPClient.answerLimit)
            guard head.status == 200 else { throw ServiceRefusal(head, body).failure }
            guard let end = head.value("daybook-end").flatMap({ UInt64($0) }) else {
                throw CommandFailure(.notReady, "the response lacks Daybook-End; \(consequence)")
            }
            return end
        } catch let failure as HTTPFailure {
            throw CommandFailure(.notReady, "\(failure); \(consequence)")
        }
    }

    /// The end of a sentence that says how far it is, and a line for each unchecked node.
    private static func ending(_ files: CheckedNodes?, bytes: String = "the bytes") -> String {
        guard let files else { return "; the bytes are being taken out of the files\n" }
        return ", and \(files.noFile) has \(bytes)\n"
            + files.warnings(mayHave: bytes)
    }

    // MARK: By conditions

    private static func erase(matching query: String, _ arguments: Arguments) throws -> ExitCode {
        guard arguments.positional.isEmpty, arguments.value("ids-from") == nil else {
            throw UsageError(
                "--query cannot be combined with UNIQUE_ID or --ids-from; put the query in quotes")
        }
        guard !query.allSatisfy(\.isWhitespace) else {
            throw UsageError("--query is blank, and would match every event")
        }
        guard arguments.value("attribute") == nil || arguments.value("search") != nil else {
            throw UsageError("--attribute only limits --search: name the field in the query")
        }
        return try eraseMatching(arguments)
    }

    private static func eraseMatching(_ arguments: Arguments) throws -> ExitCode {
        let isTrial = arguments.isSet("dry-run")
        let most = try arguments.number("at-most", in: 1...UInt64(MatchedEvents.limit))
        let reason = isTrial ? "" : try reason(arguments)
        guard isTrial || most != nil else {
            throw UsageError(
                "--at-most is missing: run with --dry-run to count the matching unique_ids, then "
                    + "pass that number"
            )
        }
        if !isTrial { try ErasureReceipt.validate(path: arguments.value("receipt")) }
        let client = try HTTPClient(arguments)
        let search = try ErasureSelection(arguments, client)
        if TextCondition.isAny(of: search.allTexts, inReason: arguments.value("reason") ?? "") {
            throw CommandFailure(
                .refused,
                "nothing was erased: --reason contains the text to be erased, and a reason is kept "
                    + "for good. Give one without that text, such as a ticket number")
        }
        if !arguments.isSet("json") { Warnings.print("selecting events with \(search.understood)") }
        for warning in search.idleExclusions { Warnings.print("warning: \(warning)") }
        guard isTrial || search.idleExclusions.isEmpty else {
            throw CommandFailure(.refused, "correct or remove that exclusion: nothing was erased")
        }
        let matched: MatchedEvents = try search.events()
        matched.insideWords = try search.insideWords(beside: matched, arguments)
        matched.warnOfCompacted()
        if matched.ids.isEmpty, !arguments.isSet("json") {
            SearchCommand.hint(at: arguments.value("search")?.filter { $0 != "*" })
        }
        if isTrial {
            let quotes: ErasedQuotes = try search.quotes(erasingFor: nil, retries: false)
            let holds = HeldMatches(among: matched.ids, client)
            // These come last, so that a long list does not hide them.
            defer {
                if let caution = matched.caution { Warnings.print("warning: \(caution)") }
                matched.insideWords?.print(erased: 0)
            }
            if StandardStream.output.isTerminal, !arguments.isSet("json") {
                let preview = ErasurePreviewText(matched, holds, client)
                StandardStream.output.write(preview.text(quotes, texts: search.allTexts))
                return .done
            }
            StandardStream.output.write(
                arguments.isSet("json")
                    ? matched.json(quotes, holds, understood: search.understood)
                    : Array(matched.text(quotes).utf8))
            if !arguments.isSet("json") {
                StandardStream.error.write(holds.marks + holds.caveats(of: matched.ids.count))
            }
            return .done
        }
        guard matched.ids.count <= most ?? 0 else {
            throw CommandFailure(
                .refused,
                "\(Counted.text(matched.ids.count, "unique_id matches", "unique_ids match")), more than "
                    + "--at-most \(most ?? 0): nothing was erased")
        }
        return try erase(matched.ids, foundBy: search, matched: matched, reason, client, arguments)
    }

    /// If a search found the unique_ids, none of them was erased before.
    private static func erase(
        _ ids: [String], foundBy search: ErasureSelection?, matched: MatchedEvents? = nil,
        _ reason: String, _ client: HTTPClient,
        _ arguments: Arguments
    ) throws -> ExitCode {
        let areMatches: Bool = search != nil
        var run = ErasureRun(ids, reason: reason, client)
        try run.run()
        // If an event has to stay, the records of searches for it stay too, as part of its history.
        var quotes: ErasedQuotes =
            try search?.quotes(
                erasingFor: run.refused.isEmpty ? reason : nil, retries: run.erasedCount > 0)
            ?? ErasedQuotes()
        if !run.refused.isEmpty { quotes.keep(because: "they are kept while a matching event is") }
        let index: UInt64 = max(run.logIndex, quotes.logIndex)
        // Also if nothing matched: what an earlier command hid may still be in files.
        let files: CheckedNodes? = try settle(
            through: run.erasedCount > 0 || index > 0 ? index : nil, client, arguments)
        report(
            (run.erasedCount, run.eventCount, run.refused), areMatches ? quotes : nil, files,
            understood: search?.understood, matched: matched, isJSON: arguments.isSet("json"))
        matched?.insideWords?.print(erased: run.erasedCount)
        if run.erasedCount > 0 || index > 0 { BackupLines.printErasureNote(client) }
        // The records of matches lie between those of the first and the last request.
        let unlocated: [String] = run.unlocatedIDs
        let margin: Int = run.usesBatches ? ErasureBatch.limit : 1
        let needsAll: Bool = !areMatches || unlocated.count <= 2 * margin
        try saveReceipt(
            of: needsAll ? unlocated : Array(unlocated.prefix(margin) + unlocated.suffix(margin)),
            events: run.newestEvents, records: quotes.erasedSequences, files, client, arguments)
        return run.refused.isEmpty ? files?.exitCode ?? .done : .refused
    }

    private static func report(
        _ result: (ids: Int, events: UInt64, refused: [String]), _ searched: ErasedQuotes?,
        _ files: CheckedNodes?, understood: String?, matched: MatchedEvents?, isJSON: Bool
    ) {
        if isJSON {
            var object: JSONObject = [
                "erased": result.ids, "events": result.events, "refused": result.refused,
                "understood": understood,
            ]
            for part in [
                matched?.missing.json, matched?.insideWords?.json, files?.json, searched?.json,
            ] {
                object += part ?? [:]
            }
            StandardStream.output.write(object.jsonLine)
            return
        }
        let quotes: ErasedQuotes = searched ?? ErasedQuotes()
        let bytes: String = result.ids > 0 ? "the bytes" : "bytes of earlier erasures"
        var end: String = result.ids > 0 || files != nil ? ending(files, bytes: bytes) : "\n"
        if let files, quotes.isIncomplete {
            end =
                ", and out of the files of the nodes that answer, but the text may remain "
                + "elsewhere\n"
                + files.warnings(mayHave: bytes)
        }
        // Programs read the second form from a pipe.
        let ids =
            StandardStream.output.isTerminal
            ? Counted.text(result.ids, "event") : Counted.text(result.ids, "unique_id")
        let counts = "\(ids): \(Counted.text(result.events, "revision is", "revisions are"))"
        StandardStream.output.write(
            quotes.result + "erased \(counts) hidden\(end)" + quotes.warnings)
    }
}
