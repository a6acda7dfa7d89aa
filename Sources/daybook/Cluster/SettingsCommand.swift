import JSON

/// `daybook settings [NAME=VALUE]`: what holds for the whole cluster.
enum SettingsCommand {
    static func run(_ arguments: Arguments) throws -> ExitCode {
        var request = HTTPRequest(target: "/v1/cluster/settings")
        if let text = arguments.positional.first {
            guard let isOn = ["record_reads=true": true, "record_reads=false": false][text] else {
                throw UsageError("there are record_reads=true and record_reads=false")
            }
            request.method = "POST"
            request.contentType = "application/json"
            request.body = Array("{\"record_reads\":\(isOn)}".utf8)
        }
        return try HTTPClient.show(request, arguments, describe)
    }

    /// The answer for people.
    static func describe(_ body: [UInt8]) throws(CommandFailure) -> String {
        let answer = try JSONAnswer(body)
        return "record_reads=\(answer.isTrue("record_reads", answer.document.root))\n"
    }
}
