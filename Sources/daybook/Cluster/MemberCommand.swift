import JSON

/// `daybook member list | add | move | promote | remove`: who the cluster consists of.
enum MemberCommand {
    static func list(_ arguments: Arguments) throws -> ExitCode {
        try HTTPClient.show(
            HTTPRequest(method: "GET", target: "/v1/cluster/members"), arguments, describe)
    }

    static func add(_ arguments: Arguments) throws -> ExitCode {
        try change("", address: address(arguments), arguments)
    }

    static func move(_ arguments: Arguments) throws -> ExitCode {
        try change("/move", address: address(arguments), arguments)
    }

    private static func address(_ arguments: Arguments) throws(UsageError) -> String {
        guard let address = arguments.value("address") else {
            throw UsageError("--address HOST:PORT is missing")
        }
        return address
    }

    static func promote(_ arguments: Arguments) throws -> ExitCode {
        try change("/promote", arguments)
    }

    static func remove(_ arguments: Arguments) throws -> ExitCode {
        try change("/remove", arguments)
    }

    private static func change(
        _ path: String, address: String? = nil, _ arguments: Arguments
    ) throws -> ExitCode {
        guard let node = UInt32(arguments.positional[0]), node > 0 else {
            throw UsageError("NODE is the number of a node, not \"\(arguments.positional[0])\"")
        }
        var body: [UInt8] = []
        var object = JSONObjectWriter(to: &body)
        object.member("node", Int64(node), to: &body)
        if let address { object.member("address", address, to: &body) }
        object.close(to: &body)
        return try HTTPClient.show(
            HTTPRequest(
                method: "POST", target: "/v1/cluster/members" + path,
                contentType: "application/json", body: body), arguments, describe)
    }

    /// The answer for people: a row for each member.
    static func describe(_ body: [UInt8]) throws(CommandFailure) -> String {
        let answer = try JSONAnswer(body)
        var table = Table([
            ("NODE", .right), ("MEMBER", .left), ("ADDRESS", .left), ("ANSWERS", .left),
            ("LAG", .right), ("DISK", .left),
        ])
        for member in answer.elements("members", answer.document.root) {
            let disk = String(answer.text("incarnation", member).prefix(8))
            table.append([
                answer.text("id", member), answer.text("member", member),
                answer.text("address", member),
                answer.isTrue("reachable", member) ? "yes" : "no",
                answer.text("lag_entries", member),
                answer.isTrue("disk_went_back", member) ? disk + " WENT BACK" : disk,
            ])
        }
        return table.text()
            + "members as of entry \(answer.text("entry", answer.document.root))\n"
    }
}
