import Bytes
import Records
import Testing

/// The four rules of docs/reference/outcome.md. `Tests/cluster/reading/test_outcomes.py` compares
/// drawn notes with a second implementation.
@Suite struct OutcomeTests {
    private func decide(_ notes: String, hasStopTime: Bool = true) -> OutcomeDecision {
        let bytes: [UInt8] = Array(notes.utf8)
        return OutcomeDecision(notes: bytes.span, hasStopTime: hasStopTime)
    }

    @Test(arguments: ["", "[]", "[ ]", #"[1, null, "done", {"rows": 5}, ["error"]]"#])
    func `without a deciding note the stop time decides`(notes: String) {
        #expect(decide(notes) == OutcomeDecision(.ok))
        #expect(decide(notes, hasStopTime: false) == OutcomeDecision(.running))
    }

    @Test func `the last stated outcome wins, then the first member, then the first text`() {
        let guesses: String = #""fine", "failed", "error", {"a": [{}], "ok": false}, {"error": 5}"#
        #expect(decide(#"["fine", "failed", "error"]"#) == .init(.failed, by: .text, note: 1))
        #expect(decide("[\(guesses)]") == .init(.failed, by: .member, note: 3))
        #expect(
            decide(#"[{"outcome": "failed"}, {"outcome": "ok"}, \#(guesses)]"#, hasStopTime: false)
                == .init(.ok, by: .stated, note: 1))
        #expect(
            decide(#"[\#(guesses), {"Outc\u006fme": "FAILED"}, {"outcome": "unknown"}]"#)
                == .init(.failed, by: .stated, note: 5))
    }

    @Test(arguments: [
        #""status":"Error""#, #""result":"failed""#, #""level" : "FATAL""#, #""success":false"#,
        #""errorCode":1631"#, #""last_error":"301""#, #""exit_code":-1"#, #""error":0.001"#,
        #""errors":[0]"#, #""error":{"a":1}"#, #""error":true"#, #""a":"}\"","_error":"x""#,
        #""Status":"FAIL""#, #""status":"Fehler""#, #""status":"ERROR: record locked""#,
        #""status":"Failed (timeout)""#, #""status":"Aborted""#, #""state":"TIMED_OUT""#,
        #""Outcome":"Failure""#, #""conclusion":"failure""#, #""ExitCode":"0:15""#,
    ])
    func `members report failures`(member: String) {
        #expect(decide("[{\(member)}]") == .init(.failed, by: .member, note: 0))
    }

    @Test(arguments: [
        #""status":"ok","error":null"#, #""error":false"#, #""error":0"#, #""error":-0.0e7"#,
        #""error":"0""#, #""error":"\u0030""#, #""error":"""#, #""errors":[ ]"#, #""error":{}"#,
        #""success":true"#, #""status":"no errors""#, #""message":"error""#, #""a":{"error":1}"#,
        #""terror":1"#, #""error2":1"#, #""outcome":false"#, #""status":["error"]"#,
        #""ExitCode":"0:0""#, #""ExitCode":"0x0""#, #""exit_code":"N/A""#, #""error":"(null)""#,
        #""error":"[0] No error""#, #""error":"Success""#, #""status":"cancelled""#,
    ])
    func `other members do not`(member: String) {
        #expect(decide("[{\(member)}]") == OutcomeDecision(.ok))
    }

    @Test(arguments: [
        "Error 301: record is in use", "finished with 3 errors", "1,000 errors", "12:00 Error",
        "Error: no connection", "Record not found error 401", "5 failed 0 skipped", "Error301",
        "Imported: 0 Errors: 3", "3 errors, 0 warnings", "Error 0x80004005", #"ok\nfailed"#,
        #"\u0065rror"#, "Fehler", "ÉCHEC", #"e\u0301chec"#, "Falha no envio", "ＥＲＲＯＲ",
        "エラーが発生しました", "成功0件 失敗5件", #"\u30a8\u30e9\u30fc"#, "未知错误", "错误：无法连接",
        "오류가 발생했습니다", "no errors, but the upload failed",
    ])
    func `texts report failures`(text: String) {
        #expect(decide("[\"\(text)\"]") == .init(.failed, by: .text, note: 0))
    }

    @Test(arguments: [
        "no errors", "0 failed", "Last error: 0", "Get(LastError) = 0", "error code 0", "terror",
        "no warnings or errors", "0 records failed", "passed 10 failed 0", "Errors: none",
        "error-free", "did not fail", #"{\"error\":null}"#, "keine Fehler", "pas d’erreur",
        "não falhou", "inga fel", "Feld gefüllt", "エラーはありませんでした", "エラーコード：０",
        "成功10件 失敗0件", "0件のエラー", "没有发生错误", "错误：无", "오류가 없습니다",
    ])
    func `other texts do not`(text: String) {
        #expect(decide("[\"\(text)\"]") == OutcomeDecision(.ok))
    }

    @Test func `length and depth change nothing`() {
        let long = String(repeating: "x", count: 20_000)
        let deep: String =
            String(repeating: "[", count: 10_000) + String(repeating: "]", count: 10_000)
        #expect(decide("[\(deep),\"\(long) error\"]") == .init(.failed, by: .text, note: 1))
        #expect(decide("[\"error\(long)\",{\"error\(long)\":1}]") == OutcomeDecision(.ok))
    }

    @Test func `bytes that are no JSON end the scan, and name no note beyond them`() {
        let whole: [UInt8] = Array(#"[{"error":"\u0030","ok":[1]},"é\ud83d\ude00 エラー:0 \\"]"#.utf8)
        var random = RandomSource(seed: 1)
        for _ in 0..<5_000 {
            var bytes: [UInt8] = Array(whole.prefix(1 + random.below(whole.count)))
            bytes[random.below(bytes.count)] = UInt8(truncatingIfNeeded: random.next())
            let note: Int = OutcomeDecision(notes: bytes.span, hasStopTime: true).reason?.note ?? 0
            #expect(note <= bytes.count { $0 == UInt8(ascii: ",") })
        }
    }
}
