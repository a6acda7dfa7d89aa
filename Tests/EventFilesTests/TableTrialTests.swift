import Bytes
import Sampling
import Testing

/// The fuzzer's invariants, on damaged tables from seeds.
struct TableTrialTests {
    private static let inputs: [String] = [
        "\nunique_id,script_name,host_name,file_name,start_time,notes\n"
            + "a,\"s, \"\"t\"\"\",h,f,2026-11-24T03:11:25Z,[1]\nb,s,h,f,2026-11-24T03:12:25Z,x\n",
        "--columns\tscript_name=Job,start_time=Day+Time,notes=Result\t--set\thost_name=h\t"
            + "--set\tfile_name=f\t--derive-id\t--other-to-notes\nJob;Day;Time;Result;User\r\n"
            + "Sync;26-Nov-2024;3:11 PM;301;é\r\nSync;2 März 2025;15:11:25;;\"a\nb\"\r\n",
        "\nID,Script,Start,End,Error\n7,Sync,11/24/2026 3:11 AM,11/24/2026 3:12 AM,0\n"
            + "8,Mail,11/25/2026 3:11 AM,,401\n",
        "\nSync\t24.11.2026\t03:11:25\ta\u{B}b\rMail\t25.11.2026\t03:11:25\t\r",
    ]
    private static let marks: [UInt8] = Array("\",;\t\r\n =+:/.09é\0".utf8)

    @Test func `damaged flags and tables keep the invariants`() {
        var random = RandomSource(seed: 1)
        for text in Self.inputs {
            #expect(TableTrial.run(Array(text.utf8), &random) == 2, "\(text)")
            var eventCount: Int = 0
            for _ in 0..<sampleSize(100) {
                var input: [UInt8] = Array(text.utf8)
                for _ in 0...random.below(3) {
                    input[random.below(input.count)] = Self.marks[random.below(Self.marks.count)]
                }
                eventCount += TableTrial.run(input, &random)
            }
            #expect(eventCount > sampleSize(20), "\(text)")
        }
    }
}
