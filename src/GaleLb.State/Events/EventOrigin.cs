using System.Net;
using GaleLb.State.Formats;
using GaleLb.State.Log;
using GaleLb.State.Released;

namespace GaleLb.State.Events;

/// <summary>The values are part of the formats of commands and snapshots.</summary>
public enum OriginKind : byte
{
    Other = 0,

    /// <summary>A write request of the REST API.</summary>
    Request = 1,

    /// <summary>The configuration file of <see cref="EventOrigin.Replica"/>.</summary>
    File = 2,

    /// <summary>See <see cref="Commands.Bootstrap.PartialOrigin"/>.</summary>
    PartialBootstrap = 3,
}

/// <summary>Where a command and its events come from.</summary>
/// <param name="Source">A text for display, such as "leader" or "rest 10.0.0.9".</param>
public sealed record EventOrigin(string Source, OriginKind Kind = OriginKind.Other)
{
    /// <summary>The address of the caller of a request, with its zone if it has one.</summary>
    public string? Caller { get; init; }

    /// <summary>The name of the caller's token.</summary>
    public string? Token { get; init; }

    /// <summary>The replica that has proposed the command; none if that is not known.</summary>
    public MemberId Replica { get; init; }

    public static implicit operator EventOrigin(string source) => new(source);

    public static EventOrigin OfRequest(IPAddress? caller, string? token) =>
        new($"rest {caller}", OriginKind.Request) { Caller = caller?.ToString(), Token = token };

    /// <param name="word">Begins the text for display: "reload" or "replica".</param>
    public static EventOrigin OfFile(string word, MemberId replica) => new($"{word} {replica}", OriginKind.File) { Replica = replica };

    /// <summary>Reads the result of <see cref="ToString"/>.</summary>
    public static EventOrigin FromReleasedText(string text) => ReleasedOrigins.Read(text);

    /// <summary>Adds the replica that proposes a command, unless one is known.</summary>
    public EventOrigin At(MemberId replica) => Replica.IsNone ? this with { Replica = replica } : this;

    /// <summary>Returns the one text that state versions before <see cref="StateVersions.OriginFields"/> store.</summary>
    public override string ToString() => ReleasedOrigins.Write(this);

    internal static EventOrigin Fields(scoped ref FieldCodec codec, EventOrigin? value, bool hasFields)
    {
        if (!hasFields)
        {
            string text = codec.Text(value?.ToString());
            return value ?? ReleasedOrigins.Read(text);
        }

        return new(codec.Text(value?.Source), (OriginKind)codec.Choice((byte?)value?.Kind, (byte)OriginKind.PartialBootstrap, "an origin"))
        {
            Caller = codec.OptionalText(value?.Caller),
            Token = codec.OptionalText(value?.Token),
            Replica = codec.Member(value?.Replica),
        };
    }
}
