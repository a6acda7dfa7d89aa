import Bytes
import Records
import Sampling
import Testing

@testable import EventFiles
@testable import Times

struct ColumnGuessTests {
    private static let names: [String] = [
        "ID", "Script", "Server", "File", "Start", "End", "Error", "Account", "token", "", "Text",
        "session_view", "Log::Start, local (=UTC)", "it's $HOME", "unique_id", "start_time", "3",
        "host_name", "notes", "日付", "a+b", "x\u{1B}[0m",
    ]

    private func failure(_ text: String, _ flags: [String] = []) -> UnreadableFile? {
        do {
            _ = try ImportedFile(text, flags)
            return nil
        } catch {
            return error as? UnreadableFile
        }
    }

    private func suggestion(_ text: String, _ flags: [String] = []) -> String? {
        failure(text, flags)?.suggestion.joined(separator: " ")
    }

    @Test func `a header is matched by its names`() {
        let text: String = """
            PrimaryKey;Date;Time;End Time;Script Name;Log::File;Error
            A1;24.11.2026;10:00;10:05;Import;Orders;0
            A2;24.11.2026;11:00;;Import;Orders;301

            """
        #expect(
            suggestion(text)
                == "--columns unique_id=PrimaryKey,script_name=Script Name,file_name=File,"
                + "start_time=Date+Time,stop_time=Date+End Time --set host_name=unknown "
                + "--other-to-notes")
        let flags: [String] = ["--columns", "host_name=File,notes=Eror", "--set", "file_name=f"]
        #expect(failure(text, flags)?.description.hasPrefix("has no column Eror (found") == true)
        #expect(suggestion(text, flags)?.contains("host_name=File,start_time") == true)
        #expect(suggestion(text, flags)?.contains("--set file_name=f") == true)
    }

    @Test(arguments: [
        ("ID,Start\n101,2026-11-24\n", "start_time=Start"),
        ("Last,Next,Password\n2026-11-24,2026-11-25,x\n", "start_time=Last,=password"),
        (
            "Start,Application\n2026-11-24,Server 21.0\n",
            "start_time=Start,notes.Application=Application"
        ),
        (
            "Row,Beginn,Fehler\n1,2026-11-24,0\n2,2026-11-25,5\n",
            "start_time=Beginn,notes.error=Fehler,=Row"
        ),
        ("Date,Start,End\n11/24/2026,23:50,00:10\n", "start_time=Date+Start,stop_time=Date+End"),
        (
            "Date,Duration,Time\n11/24/2026,00:00:40,8:05\n",
            "start_time=Date+Time,stop_time=Date+Time,duration=Duration"
        ),
        ("開始,終了\n2026-11-24,2026-11-25\n", "start_time=開始,stop_time=終了"),
        (
            "Log::ts_start,Scripts::name,Hosts::name\n2026-11-24,a,b\n",
            "script_name=Scripts::name,host_name=Hosts::name,start_time=ts_start"
        ),
        (
            "start,Users::name,Files::name,Jobs::name\n2026-11-24,a,b,c\n",
            "script_name=Jobs::name,file_name=Files::name,start_time=start"
        ),
        ("11/24/2026\t8:05 AM\t8:06 AM\tImport\n", "start_time,start_time,stop_time,script_name"),
    ])
    func `columns get the use that their names and cells suggest`(text: String, columns: String) {
        #expect(failure(text)?.suggestion.prefix(2) == ["--columns", columns])
    }

    @Test func `a suggestion leaves out what the user has left out`() {
        let flags: [String] = ["--columns", "=PIN"]
        #expect(
            failure("Start,PIN\n2026-11-24,x\n", flags)?.suggestion.prefix(2) == [
                "--columns", "start_time=Start,=PIN",
            ])
    }

    @Test func `no flags are suggested while an omitted column is unknown`() throws {
        let error = try #require(failure("Start,PIN\n2026-11-24,x\n", ["--columns", "=PIM"]))
        #expect(error.suggestion.isEmpty)
        #expect(error.description.hasSuffix("Correct or remove =PIM in --columns"))
    }

    @Test func `a file without a header is matched by its cells`() {
        #expect(
            suggestion("24-Nov-2026 10:00,Import,301\n")
                == "--columns start_time,script_name, --set host_name=unknown "
                + "--set file_name=unknown --set duration=0s --derive-id --other-to-notes")
        #expect(
            suggestion(
                "a1,s,F.fmp12,h,2026-11-24,2026-11-25\na2,s,F.fmp12,h,2026-11-24,\n")
                == "--columns unique_id,script_name,file_name,host_name,start_time,stop_time")
        #expect(suggestion("a,b,c\n") == "")
    }

    @Test(arguments: [
        "2026-10-25 01:05:01.300 +0200\tInformation\t644\tfms1\tSchedule \"A\" completed.\n{x\n",
        "cut\tline\r\n2026-11-03 01:00:00.010 -0500\tInformation\t94\tFMS2\tClient \"A\"\r\n",
        "\u{FEFF}Timestamp\tError\tMessage\n",
        "2026-10-25 01:05:01.250 +0200\t401\tSchedule \"A\" scripting error (401)\n",
    ])
    func `a log of FileMaker Server is left to the collector`(text: String) {
        #expect(failure(text)?.description.contains("daybook collect filemaker") == true)
        #expect(suggestion(text) == "")
    }

    @Test(arguments: [
        "sequence,revision,recorded_at_utc,unique_id,leaf_hash\n0,1,2026-11-24 03:11,a,00\n",
        "unique_id,script_name,notes2b,2026-11-24\n",
        "a,b,c\n1,2,2026-11-24\nunique_id,script_name,start_time\n",
    ])
    func `nothing is suggested for a damaged export, or where a header would hide rows`(
        text: String
    ) {
        #expect(suggestion(text) == "")
    }

    /// The cell of a column of some kind. The first two kinds are times.
    private func cell(kind: Int, row: Int, _ random: inout RandomSource) -> String {
        switch kind {
        case 0: "\(13 + row)/11/2026 10:0\(random.below(10))"
        case 1: "November \(1 + row), 2026"
        case 2: "1\(row):30"
        case 3: "K-\(row)"
        case 4: "\(random.below(3))"
        case 5: random.choose(["", "Import", "a, \"b\"; c\nd"])
        case 6: "1.23457E+11"
        default: "Orders"
        }
    }

    @Test(arguments: [false, true])
    func `every suggestion reads every row`(hasHeader: Bool) throws {
        var random = RandomSource(seed: 6)
        var suggestionCount: Int = 0
        for round in 0..<sampleSize(150) {
            let width: Int = 1 + round % 30
            let kinds: [Int] = random.shuffle(
                [random.below(2)] + (1..<width).map { _ in random.below(8) })
            let rows: [[String]] = (0...random.below(5)).map { row in
                kinds.map { cell(kind: $0, row: row, &random) }
            }
            let header: [String] = kinds.map { _ in random.choose(Self.names) }
            let text: String =
                (random.below(5) == 0 ? "Report\n\n" : "")
                + table(
                    (hasHeader ? [header] : []) + rows, separator: random.choose([",", ";", "\t"]))
            guard let flags: [String] = failure(text)?.suggestion else { continue }
            suggestionCount += 1
            let comment: Comment = "round \(round): \(flags) for \(text)"
            try #require(!flags.isEmpty, comment)
            let targets: [Substring] = flags[1].split(separator: ",").map {
                $0.prefix { $0 != "=" }
            }
            #expect(!targets.contains("token") && !targets.contains("session_view"), comment)
            let file = try ImportedFile(text, flags)
            #expect(file.faults == [] && file.events.count == rows.count, comment)
            // A column of this name may repeat an id on purpose.
            if !(hasHeader && header.contains("unique_id")) {
                #expect(Set(file.ids).count == Set(rows).count, comment)
            }
            for event in file.events {
                #expect(parameters.allSatisfy { !$0.isRequired || event[$0.name] != nil }, comment)
                #expect(isTime(event["start_time"]) && !isTime(event["unique_id"]), comment)
            }
        }
        #expect(suggestionCount >= sampleSize(140))
    }

    private func isTime(_ text: String?) -> Bool {
        let bytes: [UInt8] = Array((text.flatMap { MonthDate.numeric($0) } ?? text ?? "").utf8)
        return (try? WrittenTime(bytes.span, 0..<bytes.count)) != nil
    }
}
