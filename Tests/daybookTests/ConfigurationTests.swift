import Testing

@testable import CommandLine
@testable import daybook

struct ConfigurationTests {
    let flags: [Flag] = [
        .value("listen", "ADDRESS", "where", standard: "127.0.0.1:1"), .toggle("json", ""),
        .repeated("origin", "ORIGIN", ""),
    ]

    @Test func `lines set flags by their names or variables, and the last one counts`() {
        let file = ConfigurationFile(
            text: """
                # a comment
                listen=a:1
                  DAYBOOK_LISTEN = "b:1"
                origin = https://a.example?x=1
                origin = https://b.example
                json =
                """, of: "f", flags: flags)
        #expect(file.problems.isEmpty)
        #expect(file.values(of: flags[0]).map(\.value) == ["b:1"])
        #expect(
            file.values(of: flags[2]).map(\.value) == [
                "https://a.example?x=1", "https://b.example",
            ])
        #expect(file.values(of: flags[1]).isEmpty, "an empty value counts as none")
    }

    @Test(arguments: [
        ("listn = a", "f:1: there is no setting listn; did you mean listen?"),
        ("DAYBOOK_LISTN=a", "f:1: there is no setting DAYBOOK_LISTN; did you mean DAYBOOK_LISTEN?"),
        ("\nlisten a", "f:2: expected name = value"),
        ("config = other", "f:1: config cannot be set in a configuration file"),
    ]) func `a line that means nothing is named`(_ text: String, _ problem: String) {
        #expect(ConfigurationFile(text: text, of: "f", flags: flags).problems == [problem])
    }

    @Test func `the origin of a value is known`() throws {
        let arguments = try Arguments(["--listen", "a"], flags: flags) {
            $0 == "DAYBOOK_JSON" ? "yes" : nil
        }
        #expect(arguments.origins == ["listen": .flag, "json": .variable("DAYBOOK_JSON")])
        let tolerant = try Arguments([], flags: flags, collectsProblems: true) {
            $0 == "DAYBOOK_JSON" ? "maybe" : nil
        }
        #expect(tolerant.problems == ["DAYBOOK_JSON must be true or false, not \"maybe\""])
    }

    @Test func `an example sets nothing and names every flag`() throws {
        for server in ServerCommandTable.commands where server.words.count == 1 {
            let text = ConfigCommand.example(of: server)
            let file = ConfigurationFile(text: text, of: "f", flags: server.flags)
            #expect(file == ConfigurationFile(text: "", of: "f", flags: server.flags))
            for flag in server.flags where flag.name != ConfigurationFile.flagName {
                #expect(text.contains("\n#\(flag.name) = "), "\(server.name) \(flag.name)")
            }
        }
    }
}
