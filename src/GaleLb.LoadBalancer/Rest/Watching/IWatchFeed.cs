using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Rest.Watching;

/// <summary>
/// The source of messages for one stream. It remembers what has been sent. Used by one task at a time, and disposed of when the
/// stream ends.
/// </summary>
internal interface IWatchFeed : IDisposable
{
    /// <summary>The polling interval of feeds that do not depend on log entries; null for others.</summary>
    TimeSpan? Pace => null;

    /// <summary>
    /// The log index that the client has reached, also if nothing relevant happened; null if the stream cannot be resumed.
    /// </summary>
    LogIndex? Reached => null;

    void IDisposable.Dispose()
    {
    }

    /// <summary>Called before <see cref="Next"/>, to read what other replicas know.</summary>
    ValueTask PrepareAsync(CancellationToken left) => ValueTask.CompletedTask;

    /// <summary>Returns the new messages. Each counts as sent when the next one is requested.</summary>
    IEnumerable<WatchMessage> Next();
}

/// <summary>One server-sent event (HTML Living Standard, 9.2).</summary>
/// <param name="Id">The applied index of the message. A client sends it as Last-Event-ID to resume. Null keeps the last one.</param>
/// <param name="EndsStream">Whether this is the last message.</param>
internal readonly record struct WatchMessage(string Name, LogIndex? Id, string Json, bool EndsStream = false)
{
    public static WatchMessage Of<T>(string name, LogIndex? id, T document, JsonTypeInfo<T> type, bool endsStream = false) =>
        new(name, id, JsonSerializer.Serialize(document, type), endsStream);

    /// <summary>Encodes the message. The JSON has no line breaks, so one data field is enough.</summary>
    public byte[] Encode() =>
        Encoding.UTF8.GetBytes(Id is { } id ? $"event: {Name}\nid: {id}\ndata: {Json}\n\n" : $"event: {Name}\ndata: {Json}\n\n");
}
