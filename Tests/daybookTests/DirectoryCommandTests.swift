import JSON
import Testing

@testable import ClientCommands
@testable import CommandLine
@testable import daybook

/// Tests of the requests that the user, token and application commands send.
struct DirectoryCommandTests {
    private func body(
        _ name: [String], _ words: [String], _ make: (Arguments) throws -> JSONObject
    ) throws -> String {
        let command = try #require(CommandTable.commands.first { $0.words == name })
        let arguments = try Arguments(words, flags: command.flags) { _ in nil }
        return try make(arguments).jsonText
    }

    @Test func `a token is asked for with its reach, which is own or all`() throws {
        let make = { (words: [String]) in
            try body(["token", "create"], words, TokenCommand.parameters)
        }
        #expect(
            try make(["--application", "planox2", "--reach", "all"])
                == "{\"kind\":\"app\",\"application\":\"planox2\",\"reach\":\"all\"}")
        #expect(try make(["--kind", "admin"]) == "{\"kind\":\"admin\"}")
        #expect(throws: UsageError("--reach must be own or all, not \"mine\"")) {
            try make(["--application", "planox2", "--reach", "mine"])
        }
    }

    @Test func `what a toggle of a user gave is taken back with =false, and else stays`() throws {
        let make = { (words: [String]) in
            try body(["user", "update"], words) { try UserCommand.body(("id", "1"), $0) }
        }
        #expect(try make([]) == "{\"id\":\"1\"}")
        #expect(
            try make(["--cluster-administrator"]) == "{\"id\":\"1\",\"cluster_administrator\":true}"
        )
        #expect(
            try make(["--cluster-administrator=false", "--remember-me=false"])
                == "{\"id\":\"1\",\"remember_me\":false,\"cluster_administrator\":false}")
    }

    @Test func `an application begins with the roles that are named, with none, or with all`()
        throws
    {
        let make = { (words: [String]) in
            try body(["application", "create"], words, ApplicationCommand.body)
        }
        #expect(try make(["blue"]) == "{\"slug\":\"blue\"}")
        #expect(
            try make(["blue", "--name", "Blue", "--roles", "client,employee"])
                == "{\"slug\":\"blue\",\"name\":\"Blue\",\"roles\":[\"client\",\"employee\"]}")
        #expect(try make(["blue", "--roles", "none"]) == "{\"slug\":\"blue\",\"roles\":[]}")
    }

    @Test func `what a user may do is shown for each application`() throws {
        let operation = { (may: Bool) in
            "[{\"operation\":\"a/b\",\"may\":\(may),\"reach\":\"own\",\"why\":\"W\"}]"
        }
        func text(_ applications: String, isWhole: Bool) throws -> String {
            let json = "{\"kind\":\"user\",\"who\":\"1\",\"email\":\"a@b.c\",\(applications)}"
            return CanCommand.describe(try JSONAnswer(Array(json.utf8)), isWhole: isWhole)
        }
        let two =
            "\"applications\":[{\"application\":\"x\",\"operations\":\(operation(true))},"
            + "{\"application\":\"y\",\"operations\":\(operation(false))}]"
        #expect(
            try text(two, isWhole: true)
                == "user 1 (a@b.c) in x\nMAY  REACH\na/b  own\n\n"
                + "user 1 (a@b.c) in y\nMAY  REACH\n")
        #expect(
            try text(two, isWhole: false)
                == "user 1 (a@b.c) in x\na/b: yes, scope own\n\nuser 1 (a@b.c) in y\na/b: no. W\n")
        #expect(
            try text("\"applications\":[]", isWhole: true)
                == "user a@b.c has no role in any application\n")
        #expect(
            try text("\"application\":\"x\",\"operations\":\(operation(true))", isWhole: true)
                == "user 1 (a@b.c) in x\nMAY  REACH\na/b  own\n")
    }
}
