extension ClusterExamination {
    /// Stored mail settings that a gateway cannot use. nil is the gateway that gave the status.
    package func unusableMail(at gateway: (url: String, host: String)?) -> [Finding] {
        guard let problem = view.mailProblem else { return [] }
        return [
            Finding(
                .mailFailing, subject: "settings",
                problem:
                    "Daybook\(gateway.map { " at \($0.url)" } ?? "") cannot use the mail settings: \(problem).",
                meaning: "Mail waits, unless another gateway can send it.",
                command: daybook("mail show"))
        ]
    }

    var failingMail: [Finding] {
        guard let error = view.mailError else { return [] }
        return [
            Finding(
                .mailFailing, problem: "The last mail was not sent: \(error).",
                meaning:
                    "No mail has got through since, so alerts may not arrive. A test shows the "
                    + "mail server's own reason: send one from the console's Alerts page or with "
                    + "`daybook mail test ADDRESS`. This warning ends when a mail is accepted.",
                command: daybook("mail show"))
        ]
    }
}
