package import CommandLine
import JSON
import Linux

/// `daybook user create | list | update | delete`.
package enum UserCommand {
    package static let commands: [Command] = [
        Command(
            words: ["user", "create"], operands: "EMAIL", operandCount: 1,
            summary: "let a person log in",
            details: """
                --access says what the person may do. A viewer reads and searches events. An editor
                also records and corrects them. An administrator also erases them, and manages
                tokens, roles and settings. An auditor is a viewer who also follows and exports events,
                and sees who changed settings. A cluster-auditor does so in all applications, and
                also sees the changes of the whole cluster.
                Any other access is for one application, which is a group of events with its own users.
                If you have added no application, leave out --application: the built-in planox2 is used.
                On a terminal, --access asks for the password unless you give --password-file.
                Daybook sends no invitation: tell the person the password yourself.
                """,
            flags: Flag.connection + userFlags,
            examples: [
                "daybook user create bob@example.com --access viewer",
                "daybook user create bob@example.com --access editor --application planox2 "
                    + "--password-file password",
                "daybook user create ada@example.com --cluster-administrator "
                    + "--password-file password --token-file admin-token",
            ], run: create),
        Command(
            words: ["user", "list"], aliases: ["index"], summary: "list users",
            flags: Flag.connection + [
                .value("search", "TERM", "only users whose name or e-mail address contains TERM"),
                .json,
            ],
            examples: ["daybook user list", "daybook user list --search example.com --json"],
            run: list),
        Command(
            words: ["user", "update"], operands: "ID|EMAIL|NAME", operandCount: 1,
            summary: "change a user's access, password or name",
            details: """
                Only what you name changes. --access replaces the access that the user was given here, in all
                applications. Roles from single sign-on stay, and are named. --access none ends all access and
                blocks logins. Administrator's tokens that the user made end with the user's right to them.
                Applications' tokens are listed, and go on working without --revoke-tokens.
                A new password logs the user out everywhere, and ends their use of single sign-on.
                """,
            flags: Flag.connection + [
                .value("email", "ADDRESS", "new e-mail address"), RemainingTokens.flag,
                AccessChanges.confirmFlag,
                .toggle(
                    "assigned-roles-only",
                    "the user's account types give no roles; =false undoes this"),
                .value(
                    "sso-subject", "SUB", "move the user's link to this account at the provider"),
            ] + userFlags,
            examples: [
                "daybook user update ada@example.com --password-file new-password",
                "daybook user update bob@example.com --access editor --application planox2",
                "daybook user update bob@example.com --access none",
                "daybook user update 0123456789abcdef --cluster-administrator=false",
            ], isDestructive: { _ in true }, run: update),
        Command(
            words: ["user", "delete"], operands: "ID|EMAIL|NAME", operandCount: 1,
            summary: "delete a user, and end their sessions and administrator's tokens",
            details: """
                If somebody has left, suspend them instead, which keeps their name in the history:
                `daybook user update EMAIL --access none`. Delete to forget a person.
                With single sign-on, their next sign-in creates the user again if a group gives a role.
                The e-mail address, names, phone number, company and password are removed from the
                files of all nodes soon after, and so are the client addresses in the user's records.
                Administrator's tokens that the user made end. Applications' tokens are listed, and go on
                working without --revoke-tokens.
                With --wait, it exits with 3 if a node is unchecked, as `daybook erase` does.
                """,
            flags: Flag.connection + [.waitForNodes, RemainingTokens.flag, .json],
            examples: [
                "daybook user delete ada@example.com",
                "daybook user delete 0123456789abcdef --wait --token-file admin-token",
            ], isDestructive: { _ in true }, run: delete),
    ]

    private static let userFlags: [Flag] = [
        .value(
            "access", "LEVEL",
            "viewer, auditor, cluster-auditor, editor or administrator; none removes all rights and "
                + "blocks logins"
        )
        .withoutVariable,
        .value("application", "SLUG", "the application that --access is for, such as planox2"),
        .value("password-file", "FILE", "a file whose first line is the password"),
        .value("first-name", "NAME", "first name"), .value("last-name", "NAME", "last name"),
        .value("phone", "NUMBER", "telephone number"), .value("company", "NAME", "company"),
        .repeated(
            "record", "KIND",
            "instead of --access, an account type, which gives a role in each application that admits account types: liaison (reads), client (records), "
                + "employee (does both and corrects), or none; may be repeated"),
        .repeated(
            "role", "APP/ROLE", "replaces the assigned roles; none removes all; may be repeated"),
        .toggle("remember-me", "the user's sessions do not expire"),
        .toggle(
            "cluster-administrator",
            "give full access; --cluster-administrator=false takes it away"), .json,
    ]

    /// Bytes of a file with a password.
    private static let passwordBytes = 4 * 1_024

    static func delete(_ arguments: Arguments) throws -> ExitCode {
        let arguments: Arguments = try arguments.resolvingName(in: [.users], unlessItHas: "@")
        let answer = try DirectoryCall.call(
            "users", "delete", ["id": arguments.positional[0]], arguments)
        let words = arguments.isSet("json") ? StandardStream.error : StandardStream.output
        if arguments.isSet("json") {
            StandardStream.output.write(answer.raw(try DirectoryCall.data(answer)) + "\n")
        }
        guard arguments.isSet("wait") else {
            words.write("deleted \(arguments.positional[0])\n")
            AccessChanges.show(answer, arguments)
            try RemainingTokens.settle(answer, arguments)
            return .done
        }
        // Before the wait, which may be long or fail.
        AccessChanges.show(answer, arguments)
        let settled = Result { try RemainingTokens.settle(answer, arguments) }
        let state = try Settling.wait(try HTTPClient(arguments)) { $0.hasErased }
        let end =
            ", and \(CheckedNodes(state).noFile) has the account's details. `daybook erase --search` finds the address in events, rules and monitors"
        let warnings = CheckedNodes(state).warnings(mayHave: "the personal data")
        words.write("deleted \(arguments.positional[0])\(end)\n\(warnings)")
        try settled.get()
        return CheckedNodes(state).exitCode
    }

    private static func create(_ arguments: Arguments) throws -> ExitCode {
        var arguments: Arguments = try choosingApplication(arguments, isNew: true)
        // Without a record, a user can do nothing but register.
        if arguments.isSet("cluster-administrator"), arguments.all("record").isEmpty {
            arguments = arguments.setting("record", to: "employee")
        }
        let asks: Bool =
            try level(arguments) ?? "none" != "none" && arguments.value("password-file") == nil
        return try change("create", by: "email", arguments, password: asks ? typedPassword() : nil)
    }

    private static func typedPassword() throws(UsageError) -> String {
        guard StandardStream.input.isTerminal else {
            throw UsageError(
                "--password-file is missing: write the user's password in a file, and add "
                    + "--password-file FILE")
        }
        let password: String = StandardStream.readHidden(
            prompt: "Password for the user (not shown): ")
        guard !password.isEmpty, StandardStream.readHidden(prompt: "The same again: ") == password
        else { throw UsageError("no user was created: type the same password twice") }
        return password
    }

    /// Adds `--application` if `--access` needs one.
    private static func choosingApplication(_ arguments: Arguments, isNew: Bool) throws -> Arguments
    {
        guard let level = try level(arguments), level != "none",
            arguments.value("application") == nil
        else { return arguments }
        let slug: String
        do {
            slug = try ObviousApplication.find(arguments, isNewUser: isNew)
        } catch let failure as CommandFailure where failure.isDenied {
            throw UsageError(
                "--application is missing, and this token may not look it up: \(failure)")
        }
        let use = level == "cluster-auditor" ? "the user logs in to" : "the access is for"
        Warnings.print("note: \(use) the application \(slug); --application chooses another")
        return arguments.setting("application", to: slug)
    }

    private static func update(_ arguments: Arguments) throws -> ExitCode {
        let listsTokens: Bool =
            arguments.all("record") == ["none"] || arguments.value("access") != nil
        guard !arguments.isSet("revoke-tokens") || listsTokens else {
            throw UsageError("--revoke-tokens needs --access, or --record none")
        }
        let named: Arguments = try arguments.resolvingName(in: [.users], unlessItHas: "@")
        return try change("update", by: "id", choosingApplication(named, isNew: false))
    }

    static func list(_ arguments: Arguments) throws -> ExitCode {
        if StandardStream.output.isTerminal, !arguments.isSet("json") {
            StandardStream.output.write(try AccessWords(arguments).table(arguments).text())
            return .done
        }
        return try DirectoryCall.list(
            "users", arguments, term: arguments.value("search"),
            [
                ("ID", "id"), ("EMAIL", "email"), ("FIRST", "first_name"), ("LAST", "last_name"),
                ("RECORDS", "records"), ("ROLES", "roles"), ("CREATED", "created_at"),
                ("CLUSTER ADMINISTRATOR", "cluster_administrator"), ("LAST USED", "last_used_on"),
                ("LINKED", "linked"), ("MAPPED ROLES", "mapped_roles"),
                ("ASSIGNED ROLES ONLY", "assigned_roles_only"),
            ])
    }

    /// `key`: the member that the first operand is.
    private static func change(
        _ action: String, by key: String, _ arguments: Arguments, password: String? = nil
    ) throws
        -> ExitCode
    {
        let body = try body((key, arguments.positional[0]), arguments, typedPassword: password)
        // A suspension asks for the lockout.
        let suspends = arguments.value("access") == "none" || arguments.all("record") == ["none"]
        let (answer, isShown) = try AccessChanges.call(
            "users", action, body, mayAsk: action == "update" && !suspends, arguments)
        let data = try DirectoryCall.data(answer)
        if arguments.isSet("json") {
            StandardStream.output.write(answer.raw(data) + "\n")
        } else {
            let email = answer.optionalText("email", data).map { ": \($0)" } ?? ""
            StandardStream.output.write("user \(answer.text("id", data))\(email)\n")
        }
        if !isShown { AccessChanges.show(answer, arguments) }
        if !arguments.isSet("json"), arguments.origins["record"] != nil,
            arguments.all("record").contains(where: { $0 != "none" })
        {
            Warnings.print(
                answer.isTrue("assigned_roles_only", data)
                    ? WideningLines.ofIdleRecords : WideningLines.ofRecords)
        }
        if StandardStream.error.isTerminal, !arguments.isSet("json") { explainAccess(arguments) }
        try RemainingTokens.settle(answer, arguments)
        return .done
    }

    private static func explainAccess(_ arguments: Arguments) {
        guard let level = arguments.value("access"), level != "none", level != "cluster-auditor"
        else { return }
        if let slug = arguments.value("application"), lacksTheEvents(slug, arguments) {
            Warnings.print(
                "warning: the user will see no events yet: \(slug) has none. The stored events "
                    + "belong to another application, or to none.")
            Warnings.print(
                "For another application, use `daybook user update` with --access and --application."
            )
            Warnings.print(
                "Events without an application cannot be moved: record new ones with "
                    + "--application \(slug), or with a token of \(slug).")
        }
    }

    /// Whether there are events, and none in the application. False if a short search cannot tell.
    private static func lacksTheEvents(_ slug: String, _ arguments: Arguments) -> Bool {
        var query = SearchQuery(filter: "application:\(slug)")
        query.seconds = 2
        guard let client = try? HTTPClient(arguments),
            let own = try? SearchPage(try client.answer(to: query.request)), own.rows.isEmpty,
            own.next == nil
        else { return false }
        query.filters = []
        return (try? SearchPage(try client.answer(to: query.request)))?.rows.isEmpty == false
    }

    /// The body of a creation or a change.
    static func body(
        _ subject: (name: String, value: String), _ arguments: Arguments,
        typedPassword: String? = nil
    ) throws -> JSONObject {
        let password: String? =
            try typedPassword ?? arguments.value("password-file").map(Self.password)
        var body: JSONObject = [
            subject.name: subject.value, "email": arguments.value("email"),
            "first_name": arguments.value("first-name"), "last_name": arguments.value("last-name"),
            "phone": arguments.value("phone"), "company_name": arguments.value("company"),
            "sso_subject": arguments.value("sso-subject"), "password": password,
        ]
        // The gateway knows which records and roles the access stands for.
        if let level = try level(arguments) {
            let application: String = arguments.value("application") ?? ""
            body.add("access", level == "none" ? level : "\(application)/\(level)")
        }
        for (flag, member) in [("record", "records"), ("role", "roles")]
        where !arguments.all(flag).isEmpty {
            body.add(member, arguments.all(flag).filter { $0 != "none" })
        }
        for (flag, member) in [
            ("remember-me", "remember_me"), ("cluster-administrator", "cluster_administrator"),
            ("assigned-roles-only", "assigned_roles_only"),
        ] where arguments.value(flag) != nil {
            body.add(member, arguments.isSet(flag))
        }
        return body
    }

    /// The value of `--access`, if the other flags agree with it.
    private static func level(_ arguments: Arguments) throws(UsageError) -> String? {
        // DAYBOOK_APPLICATION may be set for other commands.
        let namesApplication: Bool = arguments.origins["application"] == .flag
        guard let level = arguments.value("access") else {
            if namesApplication { throw UsageError("--application needs --access") }
            return nil
        }
        let levels = ["viewer", "auditor", "cluster-auditor", "editor", "administrator"]
        guard level == "none" || levels.contains(level) else {
            throw UsageError(
                "--access must be \(levels.joined(separator: ", ")) or none, not \"\(level)\"")
        }
        let others: [String] = ["record", "role", "cluster-administrator", "assigned-roles-only"]
        if let other = others.first(where: { !arguments.all($0).isEmpty }) {
            throw UsageError("--access cannot be combined with --\(other)")
        }
        if level == "none", namesApplication {
            throw UsageError("--access none is for all applications: leave out --application")
        }
        return level
    }

    /// The first line of a file: passwords are never in flags, where others can see them.
    static func password(_ path: String) throws -> String {
        let text = try TextFile.read(path, limit: passwordBytes)
        let line = text.unicodeScalars.prefix { $0 != "\n" && $0 != "\r" }
        guard !line.isEmpty else {
            throw CommandFailure(.local, "\(path) has no password: its first line is empty")
        }
        return String(line)
    }
}
