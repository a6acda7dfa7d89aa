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
        switch query.word("revisions") {
        case nil, "all": break
        case "newest" where isProof:
            faults.append(
                ParameterFault("revisions", .notAllowed, "a period is proven with all revisions"))
        case "newest": filter.newestBefore = until ?? .greatest
        default: faults.append(ParameterFault("revisions", .unrecognized, "all or newest"))
        }
        if filter.resources == .all, format == .csv {
            let detail = "a table has events or administration; all go with ndjson and json"
            faults.append(ParameterFault("resource", .notAllowed, detail))
        }
        if isProof, let end = filter.recordedUntil, end > moment.wall {
            faults.append(
                ParameterFault("recorded_until", .notAllowed, "nothing proves a time to come"))
        }
        let access = try access(credential, to: .export(filter.resources))
        filter.reach = access.reach
        guard faults.isEmpty, let format else { throw Refusal.judging(faults) }
        let slice = SliceRequest(
            from: from, until: until, form: isProof ? .evidence : .rows,
            byteLimit: GatewayLimits.pageBytes, filter: filter)
        let export = EventExport(format, ofAdministration: filter.resources == .administration)
        let replay = ReplayAdmission(
            access: access, slice: slice, newest: nil, form: StreamForm(export), follow: false,
            stale: false, after: nil)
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
                "events/export", at: filter.uniqueID ?? [], asked, credential, request,
                then: admission))
    }
}
