using System.Buffers;
using System.Collections.Immutable;
using System.Net;
using System.Text.Json;
using GaleLb.Kube.Connecting;
using GaleLb.Kube.Model;
using GaleLb.Platform;

namespace GaleLb.Kube.Mirroring;

/// <summary>Lists and watches the objects of one kind.</summary>
/// <remarks>
/// A watch that ends in order is resumed. After a failure the objects are listed again: a resumed watch would pass through outdated
/// states, and would stay silent if etcd was restored to an earlier version. Only an overloaded server gets the same request again.
/// </remarks>
/// <param name="changed">Called after <see cref="Current"/> may have changed, with the object's key if only one has.</param>
internal sealed class KindMirror<T>(ResourceKind<T> kind, KubeApi api, Action<ObjectKey?> changed, LineLog log, TimeProvider time)
    : IDisposable
    where T : class, IKubeObject
{
    private const int PageSize = 500;
    private const int WatchSeconds = 300;
    private const int LogLineMax = 1024;
    private readonly TimeSpan _pauseMin = TimeSpan.FromMilliseconds(250), _pauseMax = TimeSpan.FromSeconds(4);
    private readonly TimeSpan _overloadPauseMax = TimeSpan.FromSeconds(30);

    private readonly Lock _lock = new();
    private CancellationTokenSource _round = new();
    private volatile ImmutableDictionary<ObjectKey, T>? _current;
    private volatile string? _problem;

    // Only RunAsync uses these.
    private readonly HashSet<ObjectKey> _reported = [];
    private ImmutableDictionary<ObjectKey, T> _objects = ImmutableDictionary<ObjectKey, T>.Empty;
    private string _version = "";
    private string? _logged;
    private TimeSpan _pause;

    /// <summary>The time that the server gets before the next request, also after a refresh.</summary>
    private (long From, TimeSpan Length) _respite;

    /// <summary>Null unless the objects are listed and watched.</summary>
    public ImmutableDictionary<ObjectKey, T>? Current => _current;

    /// <summary>The last failure, until a watch begins again.</summary>
    public string? Problem => _problem;

    private static JsonReaderOptions AnyDepth => new() { MaxDepth = int.MaxValue };

    public async Task RunAsync(CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            CancellationToken round;
            lock (_lock)
            {
                _round.Dispose();
                _round = CancellationTokenSource.CreateLinkedTokenSource(stop);
                round = _round.Token;
            }

            try
            {
                await FollowAsync(round);
                _pause = TimeSpan.FromTicks(Math.Clamp(_pause.Ticks * 2, _pauseMin.Ticks, _pauseMax.Ticks));
                await Task.Delay(_pause, time, round);
            }
            catch (OperationCanceledException) when (round.IsCancellationRequested)
            {
                // This is a stop or a refresh.
            }
        }
    }

    /// <summary>Makes <see cref="Current"/> null until a list that starts after this call is complete.</summary>
    public void Refresh()
    {
        lock (_lock)
        {
            _current = null;
            // The token is cancelled at once, and its callbacks run outside of the lock.
            _ = _round.CancelAsync();
        }

        changed(null);
    }

    public void Dispose() => _round.Dispose();

    /// <summary>Returns after a failure.</summary>
    private async Task FollowAsync(CancellationToken round)
    {
        string step = "list";
        try
        {
            await ListAsync(round);
            step = "watch";
            while (true)
                await RepeatAsync(step, () => WatchAsync(round), round);
        }
        catch (HttpRequestException e)
        {
            round.ThrowIfCancellationRequested();
            // It is normal that a version expires, because the server keeps only some minutes of history.
            if (e.StatusCode != HttpStatusCode.Gone || _pause >= _pauseMax)
                Fail(step, e);
            _respite = (time.GetTimestamp(), (e as KubeApiException)?.RetryAfter ?? TimeSpan.Zero);
        }
        finally
        {
            _current = null;
            changed(null);
        }
    }

    /// <summary>Sends a request, and repeats it while the server is overloaded.</summary>
    private async Task RepeatAsync(string step, Func<Task> request, CancellationToken round)
    {
        for (TimeSpan pause = _pauseMin; ; pause = TimeSpan.FromTicks(Math.Min(2 * pause.Ticks, _overloadPauseMax.Ticks)))
        {
            TimeSpan left = _respite.Length - time.GetElapsedTime(_respite.From);
            if (left > TimeSpan.Zero)
                await Task.Delay(left, time, round);
            try
            {
                await request();
                return;
            }
            catch (KubeApiException e) when (e.IsOverload)
            {
                _respite = (time.GetTimestamp(), e.RetryAfter > pause ? e.RetryAfter : pause);
                Fail(step, e);
                _current = null;
                changed(null);
            }
        }
    }

    private void Fail(string step, HttpRequestException error)
    {
        _problem = $"cannot {step} {kind.Name}s: {error.Message}";
        LogOnce($"cannot {step} {kind.Name}s, so nothing changes: {error.Message}", isWarning: true);
    }

    private async Task ListAsync(CancellationToken round)
    {
        // Unchanged objects keep their instance, so that an unchanged list is the same dictionary.
        ImmutableDictionary<ObjectKey, T>.Builder objects = _objects.ToBuilder();
        HashSet<ObjectKey> missing = [.. _objects.Keys, .. _reported];
        KubeList<T> page = new();
        string next = "";
        do
        {
            // Without a resourceVersion, every API server answers with the newest state.
            string path = $"{kind.Path}limit={PageSize}{next}";
            await RepeatAsync("list", async () => page = await api.GetAsync(path, kind.Page, round), round);
            if (page.Kind != $"{kind.Name}List" || page.Metadata?.ResourceVersion is not { Length: > 0 })
                throw new HttpRequestException($"the answer is no {kind.Name}List");
            foreach (T item in (page.Items ?? []).Select(received => received.Object))
            {
                ObjectKey key = item.Metadata.Key;
                T? old = objects.GetValueOrDefault(key), now = Take(old, item);
                if (now is null)
                    objects.Remove(key);
                else if (!ReferenceEquals(now, old))
                    objects[key] = now;
                missing.Remove(key);
            }

            next = page.Metadata.Continue is { Length: > 0 } token ? $"&continue={Uri.EscapeDataString(token)}" : "";
        }
        while (next.Length > 0);

        objects.RemoveRange(missing);
        _reported.ExceptWith(missing);
        (_objects, _version) = (objects.ToImmutable(), page.Metadata.ResourceVersion);
    }

    private async Task WatchAsync(CancellationToken round)
    {
        long start = time.GetTimestamp();
        string from = _version;
        try
        {
            bool hasEnded = await api.WatchAsync(
                $"{kind.Path}watch=true&allowWatchBookmarks=true&timeoutSeconds={WatchSeconds}"
                + $"&resourceVersion={Uri.EscapeDataString(from)}",
                TimeSpan.FromSeconds(WatchSeconds + 30),
                () =>
                {
                    _problem = null;
                    LogOnce($"watching {kind.Name}s", isWarning: false);
                    Publish(null, round);
                },
                line => Receive(line, round), round);
            if (!hasEnded)
                throw new HttpRequestException($"the API server did not end the watch after {WatchSeconds} s, as it was asked to");
            if (_version == from && time.GetElapsedTime(start) < TimeSpan.FromSeconds(1))
                throw new HttpRequestException("the API server ended the watch at once");
        }
        finally
        {
            if (_version != from || (_current is not null && time.GetElapsedTime(start) >= _pauseMax))
                _pause = TimeSpan.Zero;
        }
    }

    private void Receive(ReadOnlySequence<byte> line, CancellationToken round)
    {
        (string type, ReadOnlySequence<byte> content) = Split(line);
        Utf8JsonReader reader = new(content, AnyDepth);
        if (type == "ERROR")
            throw new KubeApiException(JsonSerializer.Deserialize(ref reader, WireJson.Default.ApiStatus)!);
        T item = JsonSerializer.Deserialize(ref reader, kind.Type)!.Object;
        ObjectKey key = item.Metadata.Key;
        ImmutableDictionary<ObjectKey, T> before = _objects;
        _objects = type switch
        {
            "ADDED" or "MODIFIED" => Take(before.GetValueOrDefault(key), item) is { } now ? before.SetItem(key, now) : before.Remove(key),
            "DELETED" => before.Remove(key),
            "BOOKMARK" => before,
            _ => throw new JsonException($"An event has the type {type}."),
        };
        if (type == "DELETED")
            _reported.Remove(key);
        // Without a version, a resumed watch only repeats this event.
        if (item.Metadata.ResourceVersion.Length > 0)
            _version = item.Metadata.ResourceVersion;
        if (_objects != before)
            Publish(key, round);
    }

    /// <summary>Returns what the mirror is to have for an object; null for nothing. Logs once that an object cannot be read.</summary>
    private T? Take(T? old, T item)
    {
        ObjectKey key = item.Metadata.Key;
        if (!kind.IsKey(key))
        {
            Report(key, $"{kind.Name} {ShortText.Quote(key.ToString())} is ignored: it has no valid name");
            return null;
        }

        if (item.Fault is not null)
            Report(key, $"{kind.Name} {key} cannot be read, and keeps its last known state: {item.Fault}");
        else if (_reported.Remove(key))
            log.Write($"{kind.Name} {key} can be read again");
        return kind.Merge(old, item);
    }

    private void Report(ObjectKey key, string line)
    {
        if (_reported.Add(key))
            log.Warn(ShortText.Of(line, LogLineMax));
    }

    /// <summary>Finds the type and the object of an event. The type decides how the object is read.</summary>
    private static (string Type, ReadOnlySequence<byte> Content) Split(ReadOnlySequence<byte> line)
    {
        Utf8JsonReader reader = new(line, AnyDepth);
        string? type = null;
        ReadOnlySequence<byte> content = default;
        reader.Read();
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            bool isType = reader.ValueTextEquals("type"u8), isObject = reader.ValueTextEquals("object"u8);
            reader.Read();
            if (isType && reader.TokenType == JsonTokenType.String)
                type = reader.GetString();
            if (isObject && reader.TokenType == JsonTokenType.StartObject)
                content = line.Slice(reader.TokenStartIndex);
            reader.Skip();
        }

        return type is null || content.IsEmpty ? throw new JsonException("An event has no type or no object.") : (type, content);
    }

    private void Publish(ObjectKey? key, CancellationToken round)
    {
        lock (_lock)
        {
            round.ThrowIfCancellationRequested();
            _current = _objects;
        }

        changed(key);
    }

    private void LogOnce(string line, bool isWarning)
    {
        if (line != _logged)
            log.Write(_logged = line, isWarning);
    }
}
