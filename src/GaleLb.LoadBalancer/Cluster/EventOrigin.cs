using System.Net;
using GaleLb.State.Commands;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Cluster;

/// <summary>
/// The parts of the origin of a command and its events. The log has them as one text, such as "rest 10.0.0.9 token deploy at ID",
/// "leader at ID" or "reload ID". Replicas of every release store any such text, so its parts need no state version.
/// </summary>
/// <param name="Source">The text without the token and without "at ID".</param>
/// <param name="Token">The name of the caller's token; null for none.</param>
/// <param name="Replica">The id of the replica that has proposed the command; null if the text has none.</param>
internal sealed record EventOrigin(string Source, string? Token, string? Replica)
{
    private const string Rest = "rest", TokenWord = "token", At = "at";

    /// <summary>The address of the caller of a write request; null for other sources.</summary>
    public IPAddress? Caller => Source.Split(' ') is [Rest, var text] && IPAddress.TryParse(text, out IPAddress? caller) ? caller : null;

    /// <summary>Whether the file of <see cref="Replica"/> has caused the command.</summary>
    public bool IsOfFile => Source.Split(' ') is ["reload" or "replica", _];

    public static string OfRequest(IPAddress? caller, string? token) =>
        token is null ? $"{Rest} {caller}" : $"{Rest} {caller} {TokenWord} {token}";

    /// <summary>Adds the replica that proposes a command, unless the text names one or a rule compares all of it.</summary>
    public static string Sign(string origin, MemberId replica)
    {
        bool stays = origin is "" or Bootstrap.PartialOrigin || Read(origin).Replica is not null;
        string signed = $"{origin} {At} {replica}";
        return stays || signed.Length > CommandEnvelope.OriginMax ? origin : signed;
    }

    public static EventOrigin Read(string origin) => origin.Split(' ') switch
    {
        [.. var words, At, var replica] => Read(string.Join(' ', words)) with { Replica = replica },
        [Rest, var address, TokenWord, var name] => new($"{Rest} {address}", name, Replica: null),
        ["reload" or "replica", var replica] => new(origin, Token: null, replica),
        _ => new(origin, Token: null, Replica: null),
    };
}
