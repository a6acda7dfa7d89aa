import Records

/// Reads the parameter `fields` of a replay, and confirms it in the response.
enum FieldsParameter {
    static let native: NativeParameter = .query(
        "fields", .text,
        "only these fields of audit events, with commas; `posted` stands for those of a post")

    /// nil without the parameter. The error does not quote the unknown name, which may be a secret.
    static func read(
        _ query: NativeQuery, for filter: EventFilter, _ faults: inout [ParameterFault]
    ) -> RowFields? {
        guard query.has("fields") else { return nil }
        guard let fields = try? RowFields(list: query.word("fields") ?? "") else {
            let known = RowFields.names.joined(separator: ", ")
            faults.append(ParameterFault("fields", .unrecognized, "one or more of \(known)"))
            return nil
        }
        if query.word("purpose") != nil {
            faults.append(ParameterFault("fields", .notAllowed, "not together with purpose"))
        } else if filter.resources == .administration {
            faults.append(ParameterFault("fields", .notAllowed, "only for audit events"))
        }
        return fields
    }

    /// Older gateways ignore the parameter, so clients look for this header.
    static func headers(of fields: RowFields?) -> [(StaticString, String)] {
        guard let fields else { return [] }
        let name: StaticString = "Daybook-Fields"
        return [(name, fields.list)]
    }
}
