using System.Text.Json.Serialization;

namespace GaleLb.Api;

/// <summary>How to check a service on nodes. Fields that a request omits have their defaults.</summary>
/// <param name="Type">"tcp" (default), "http", "https", "tls", "udp", "dns" or "mysql".</param>
/// <param name="Port">The port on the nodes; default: the one that receives the service's packets.</param>
/// <param name="Path">Of http and https: the path of the request; default: "/".</param>
/// <param name="Host">Of http, https and tls: the host name in the request and in the certificate; default: the node's address.</param>
/// <param name="Verify">Of https and tls: whether the certificate must be valid; default: true.</param>
/// <param name="Status">Of http and https: the expected status, or a range; default: "200-399".</param>
/// <param name="DrainStatus">Of http and https: the status by which the node asks for a drain; default: none.</param>
/// <param name="Send">Of tcp, tls and udp: a text to send.</param>
/// <param name="Expect">A text that the answer or its body must contain. Of mysql: a value in the result of the query.</param>
/// <param name="Interval">The time between two checks by a replica; default: "2s".</param>
/// <param name="Timeout">The time after which a check without a result has failed; default: "1s".</param>
/// <param name="Rise">Passed checks in a row after which the node gets connections; default: 2.</param>
/// <param name="Fall">Failed checks in a row after which it gets none; default: 3.</param>
/// <param name="Steps">Of tcp, tls and udp: a dialogue in place of send and expect.</param>
/// <param name="Method">Of http and https: the method of the request; default: "GET".</param>
/// <param name="Headers">Of http and https: further headers of the request.</param>
/// <param name="Query">Of dns: the name to look up. Of mysql: a statement that must succeed.</param>
/// <param name="QueryType">Of dns: the type of the record; default: "A".</param>
/// <param name="User">Of mysql: the user to log in as. Of http and https: the user of basic authentication.</param>
/// <param name="PasswordFile">
/// The name of a file in secrets_directory with the password of user, or the one that replaces {password} in texts to send and in headers.
/// </param>
/// <param name="CaFile">Of https and tls: the name of a file in secrets_directory with the authorities to trust.</param>
/// <param name="CertFile">Of https and tls: the name of a file in secrets_directory with a client certificate.</param>
/// <param name="KeyFile">Of https and tls: the name of a file in secrets_directory with the key of that certificate.</param>
public sealed record CheckFields(
    string? Type = null, int? Port = null, string? Path = null, string? Host = null, bool? Verify = null, string? Status = null,
    int? DrainStatus = null, string? Send = null, string? Expect = null, string? Interval = null, string? Timeout = null, int? Rise = null,
    int? Fall = null,
    // Clients may send a check that they have read to a replica of an earlier release, which refuses these fields even as null.
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] IReadOnlyList<CheckStepFields>? Steps = null,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? Method = null,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] IReadOnlyDictionary<string, string>? Headers = null,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? Query = null,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? QueryType = null,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? User = null,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? PasswordFile = null,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? CaFile = null,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? CertFile = null,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? KeyFile = null);

/// <summary>One step of a check. It has exactly one of its fields.</summary>
/// <param name="Send">A text to send.</param>
/// <param name="Expect">A text to wait for.</param>
/// <param name="SendHex">Bytes to send, such as "00ff".</param>
/// <param name="ExpectHex">Bytes to wait for.</param>
public sealed record CheckStepFields(
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? Send = null,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? Expect = null,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? SendHex = null,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? ExpectHex = null);
