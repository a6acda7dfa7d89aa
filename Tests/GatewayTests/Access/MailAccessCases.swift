/// The cases of the mail server's settings. Nothing is sent.
enum MailAccessCases {
    static let all: [AccessCase] = [
        AccessCase(route: "GET /v1/mail"),
        AccessCase(
            route: "PUT /v1/mail", body: #"{"server":"smtp://127.0.0.1","from":"a@example.com"}"#),
        AccessCase(route: "DELETE /v1/mail"),
        AccessCase(route: "POST /v1/mail/test", body: #"{"email":"b@example.com"}"#),
    ]
}
