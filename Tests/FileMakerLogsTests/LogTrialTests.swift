import Bytes
import Testing

/// The fuzzer's invariants, on inputs from seeds.
struct LogTrialTests {
    private static let lines: [String] = [
        "E0148\th\tSchedule \"a\" running.",
        "A2638\th\tClient \"a\" opening a connection from \"FileMaker Script\" using \"Server\".",
        "A094\th\tClient \"a (FileMaker Script)\" opening database \"f\" as \"u\".",
        "E2689\th\tSchedule \"a\" has started FileMaker script \"s\".",
        "S30\tSchedule \"a\" scripting error (301 [3x]) at \"f : s : 1 : Set Field\".",
        "E3644\th\tSchedule \"a\" completed; last scripting error (802).",
        "E1126\th\tSchedule \"a\" scheduled for 10/26/2026 01:00 AM.",
        "E5148\th\tSchedule \"b\" running.",
        "E2689\th\tSchedule \"b\" has started FileMaker script \"s\".",
        "E3150\th\tSchedule \"b\" completed.",
        "E5675\th\tSchedule \"a\" disabled by \"u\".",
        "E3486\th\tDatabase Server started.",
    ]
    private static let input: [UInt8] = Array(lines.joined(separator: "\n").utf8)

    @Test func `damaged logs keep the invariants`() {
        var random = RandomSource(seed: 1)
        var runCount: Int = 0
        for _ in 0..<100 {
            var input: [UInt8] = Self.input
            for _ in 0..<random.below(4) {
                input[random.below(input.count)] = input[random.below(input.count)]
            }
            runCount += LogTrial.logs(input, &random)
        }
        #expect(runCount > 150)
    }

    @Test func `names of the greatest length keep the invariants`() {
        var random = RandomSource(seed: 1)
        let name = String(repeating: "n", count: 1_024)
        let line = "E0148\th\tSchedule \"\(name)\" running."
        #expect(LogTrial.logs(Array(line.utf8), &random) == 1)
    }

    @Test func `a forged state is refused or can be used`() {
        var random = RandomSource(seed: 1)
        let state: [UInt8] = LogTrial.state(after: Self.input)
        #expect(LogTrial.state(state))
        var readCount: Int = 0
        for _ in 0..<300 {
            var forged: [UInt8] = state
            forged[random.below(forged.count)] = UInt8(random.below(256))
            readCount += LogTrial.state(forged) ? 1 : 0
        }
        #expect((30..<300).contains(readCount))
    }
}
