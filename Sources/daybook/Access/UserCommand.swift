import JSON
import Linux

/// `daybook user create | index | update | delete`.
enum UserCommand {
    /// Bytes of a file with a password.
    private static let passwordBytes = 4 * 1_024

    static func create(_ arguments: Arguments) throws -> ExitCode {
        try change("create", (name: "email", value: arguments.positional[0]), arguments)
    }

    static func update(_ arguments: Arguments) throws -> ExitCode {
        try change("update", (name: "id", value: arguments.positional[0]), arguments)
    }

    static func delete(_ arguments: Arguments) throws -> ExitCode {
        var body: [UInt8] = []
        var object = JSONObjectWriter(to: &body)
        object.member("id", arguments.positional[0], to: &body)
        object.close(to: &body)
        _ = try DirectoryCall.call("users", "delete", body, arguments)
        var end = ""
        var warnings: String = ""
        if arguments.isSet("wait") {
            let state = try Settling.wait(try HTTPClient(arguments)) { $0.hasErased }
            end =
                state.forgetsUsers
                ? ", and no file of a node that answers says who it was"
                : "; address and names stay in the files until `daybook upgrade finish`"
            warnings = CheckedNodes(state).warnings(mayHave: "the personal data")
        }
        StandardStream.output.write("deleted \(arguments.positional[0])\(end)\n\(warnings)")
        return .done
    }

    static func index(_ arguments: Arguments) throws -> ExitCode {
        try DirectoryCall.list(
            "users", arguments, term: arguments.value("search"),
            [
                ("ID", "id"), ("EMAIL", "email"), ("FIRST", "first_name"), ("LAST", "last_name"),
                ("RECORDS", "records"), ("ROLES", "roles"), ("CREATED", "created_at"),
                ("CLUSTER ADMINISTRATOR", "cluster_administrator"),
            ])
    }

    private static func change(
        _ action: String, _ subject: (name: String, value: String), _ arguments: Arguments
    ) throws -> ExitCode {
        let body = try body(subject, arguments)
        let answer = try DirectoryCall.call("users", action, body, arguments)
        let data = try DirectoryCall.data(answer)
        if arguments.isSet("json") {
            StandardStream.output.write(answer.raw(data) + "\n")
        } else {
            StandardStream.output.write(
                "user \(answer.text("id", data)): \(answer.text("email", data))\n")
        }
        return .done
    }

    /// The body of a creation or a change.
    static func body(
        _ subject: (name: String, value: String), _ arguments: Arguments
    ) throws -> [UInt8] {
        var body: [UInt8] = []
        var object = JSONObjectWriter(to: &body)
        object.name(subject.name, to: &body)
        JSONWriter.append(subject.value, to: &body)
        for (flag, member) in [
            ("email", "email"), ("first-name", "first_name"), ("last-name", "last_name"),
            ("phone", "phone"), ("company", "company_name"),
        ] {
            guard let value = arguments.value(flag) else { continue }
            object.name(member, to: &body)
            JSONWriter.append(value, to: &body)
        }
        if let path = arguments.value("password-file") {
            object.member("password", try password(path), to: &body)
        }
        let lists: [(flag: String, member: StaticString)] = [
            ("record", "records"), ("role", "roles"),
        ]
        for (flag, member) in lists where !arguments.all(flag).isEmpty {
            object.member(member, arguments.all(flag).filter { $0 != "none" }, to: &body)
        }
        for (flag, member) in [
            ("remember-me", "remember_me"), ("cluster-administrator", "cluster_administrator"),
        ] where arguments.value(flag) != nil {
            object.name(member, to: &body)
            JSONWriter.append(arguments.isSet(flag), to: &body)
        }
        object.close(to: &body)
        return body
    }

    /// The first line of a file: passwords are never in flags, where others can see them.
    static func password(_ path: String) throws -> String {
        let text = try TextFile.read(path, limit: passwordBytes)
        let line = text.unicodeScalars.prefix { $0 != "\n" && $0 != "\r" }
        guard !line.isEmpty else {
            throw CommandFailure(.local, "\(path) holds no password in its first line")
        }
        return String(line)
    }
}

/// `daybook role create | index | update | delete`.
enum RoleCommand {
    static func create(_ arguments: Arguments) throws -> ExitCode {
        try change("create", arguments)
    }

    static func update(_ arguments: Arguments) throws -> ExitCode {
        try change("update", arguments)
    }

    static func delete(_ arguments: Arguments) throws -> ExitCode {
        try change("delete", arguments)
    }

    static func index(_ arguments: Arguments) throws -> ExitCode {
        try DirectoryCall.list(
            "roles", arguments,
            [
                ("APPLICATION", "application"), ("ROLE", "slug"), ("NAME", "name"),
                ("REACH", "reach"), ("PERMISSIONS", "permissions"),
            ])
    }

    private static func change(_ action: String, _ arguments: Arguments) throws -> ExitCode {
        let name = arguments.positional[0]
        let parts = name.split(separator: "/", omittingEmptySubsequences: false)
        guard parts.count == 2 else {
            throw UsageError(
                "a role is APPLICATION/ROLE, such as planox2/employee, not \"\(name)\"")
        }
        var body: [UInt8] = []
        var object = JSONObjectWriter(to: &body)
        object.member("application", String(parts[0]), to: &body)
        object.member("slug", String(parts[1]), to: &body)
        if let name = arguments.value("name") { object.member("name", name, to: &body) }
        if let reach = try Flag.reach(arguments) { object.member("reach", reach, to: &body) }
        let permissions = arguments.all("permission")
        if !permissions.isEmpty {
            object.member("permissions", permissions, to: &body)
        }
        object.close(to: &body)
        let answer = try DirectoryCall.call("roles", action, body, arguments)
        if arguments.isSet("json") {
            StandardStream.output.write(answer.raw(try DirectoryCall.data(answer)) + "\n")
        } else {
            StandardStream.output.write("\(action)d \(name)\n")
        }
        return .done
    }
}
