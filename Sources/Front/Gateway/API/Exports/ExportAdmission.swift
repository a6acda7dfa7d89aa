import PeerWire
import Records

extension GatewayCore {
    /// A file of events. That it was asked for goes on record first.
    mutating func admitExport(
        _ credential: Credential, _ query: NativeQuery, request: Identifier
    ) throws(Refusal) -> Admission {
        var faults: [ParameterFault] = []
        let from = sequence(query, "from", &faults) ?? .zero
        let until = sequence(query, "until", &faults)
        var filter = filter(query, times(of: credential.application), &faults)
        filter.resources = resources(query, &faults)
        if filter.uniqueID?.count ?? 0 > Limits.shortStringBytes {
            let detail = "\(Limits.shortStringBytes) bytes of UTF-8 at most"
            faults.append(ParameterFault("unique_id", .tooLong, detail))
        }
        let word = query.word("format") ?? "csv"
        let isProof = word == "tar"
        let format = isProof ? .csv : EventExport.Format(rawValue: word)
        if format == nil {
            let names = EventExport.Format.allCases.map(\.rawValue) + ["tar"]
            let detail = names.joined(separator: ", ")
            faults.append(ParameterFault("format", .unrecognized, detail))
        }
        let revisions = ExportRun.Revisions(rawValue: query.word("revisions") ?? "all")
        if revisions == nil {
            faults.append(ParameterFault("revisions", .unrecognized, "all, newest or history"))
        } else if isProof, revisions != .all {
            faults.append(
                ParameterFault("revisions", .notAllowed, "a period is proven with all revisions"))
        }
        let includesRemoved: Bool = flag(query, "include_removed", &faults)
        let countFrom: Sequence? = sequence(query, "count_from", &faults)
        for (name, isGiven) in [
            ("include_removed", includesRemoved), ("count_from", countFrom != nil),
        ] where isGiven && isProof {
            faults.append(ParameterFault(name, .notAllowed, "a tar has a line for each sequence"))
        }
        if filter.resources == .all, format == .csv, query.word("complete") != "true" {
            let detail = "a table has events or administration; all go with ndjson and json"
            faults.append(ParameterFault("resource", .notAllowed, detail))
        }
        if isProof { faults += futureFaults(filter) }
        let isComplete: Bool = flag(query, "complete", &faults)
        let omitsNames: Bool = flag(query, "omit_names", &faults)
        if isComplete {
            faults += Self.faults(ofComplete: query, isProof: isProof)
            filter.resources = .all
        }
        let access = try access(
            credential, to: isComplete ? .completeExport : .export(filter.resources))
        filter.reach = access.reach
        guard faults.isEmpty, let format, let revisions else { throw Refusal.judging(faults) }
        let slice = SliceRequest(
            from: from, until: until,
            form: isComplete ? .signedEvidence : isProof ? .evidence : .rows,
            byteLimit: GatewayLimits.pageBytes, filter: filter)
        var export = EventExport(format, ofAdministration: filter.resources == .administration)
        export.countsErasures = filter.reach.acceptsErased
        var form: StreamForm = StreamForm(export)
        form.omitsNames = omitsNames || isComplete
        var replay = ReplayAdmission(
            access: access, slice: slice, newest: nil, form: form, follow: false,
            stale: false, after: nil)
        if !isProof {
            replay.export = ExportRun(
                from: from, until: until, filter: filter, revisions: revisions,
                includesRemoved: includesRemoved, countFrom: countFrom)
        }
        return record(replay, isProof: isProof, query, credential, request)
    }

    private mutating func record(
        _ replay: ReplayAdmission, isProof: Bool, _ query: NativeQuery, _ credential: Credential,
        _ request: Identifier
    ) -> Admission {
        let asked = query.json(without: "unique_id")
        let origin = ProofArchive.Origin(
            version: settings.version, madeAt: moment.wall, madeBy: "\(credential.id)",
            request: asked)
        let admission =
            isProof ? .period(PeriodAdmission(replay, origin)) : Admission.replay(replay)
        // Older rules have no such records.
        guard knowsOwners else { return admission }
        return .command(
            look(
                "events/export", at: replay.slice.filter.uniqueID ?? [], asked, credential, request,
                then: admission))
    }

    private func futureFaults(_ filter: EventFilter) -> [ParameterFault] {
        var faults: [ParameterFault] = []
        if let end = filter.recordedUntil, end > moment.wall {
            faults.append(
                ParameterFault("recorded_until", .notAllowed, "nothing proves a time to come"))
        }
        if let start = filter.recordedSince, start > moment.wall {
            faults.append(
                ParameterFault("recorded_since", .notAllowed, "nothing proves a time to come"))
        }
        return faults
    }

    /// A complete export takes a period and nothing else that selects events.
    private static func faults(ofComplete query: NativeQuery, isProof: Bool) -> [ParameterFault] {
        var names: [StaticString] = EventCondition.all.map(\.name).filter {
            !"\($0)".hasPrefix("recorded_")
        }
        names += ["search.term", "search.attributes"]
        if query.word("resource") != "all" { names.append("resource") }
        let faults: [ParameterFault] = names.filter { query.text($0) != nil }.map {
            ParameterFault("\($0)", .notAllowed, "a complete export has all events of its period")
        }
        return isProof
            ? faults : faults + [ParameterFault("complete", .notAllowed, "only with format=tar")]
    }
}
