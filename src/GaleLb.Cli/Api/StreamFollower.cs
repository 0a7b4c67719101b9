using System.Text;

namespace GaleLb.Cli.Api;

/// <summary>
/// Follows a stream. If a replica stops answering, it continues on the next one after the last index. If none answers, it says
/// so, waits and tries again.
/// </summary>
internal sealed class StreamFollower(ApiClient api, Func<TimeSpan, CancellationToken, Task> delay, Action<string> complain)
{
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    /// <summary>Follows the stream until cancelled.</summary>
    /// <param name="path">The path with the query for the stream.</param>
    /// <param name="after">The index after which the stream begins; 0 for the oldest available one.</param>
    /// <param name="show">Called with each message.</param>
    /// <param name="cancellation">Ends the stream.</param>
    /// <exception cref="ApiException">The request was rejected, or the events after the last index are no longer available.</exception>
    public async Task FollowAsync(string path, ulong after, Action<ServerEvent> show, CancellationToken cancellation)
    {
        string? last = after == 0 ? null : $"{after}";
        StringBuilder failures = new();
        for (int at = 0, tried = 0; ; at = (at + 1) % api.Addresses.Count)
        {
            string? lost = null;
            string ended = await api.StreamAsync(
                api.Addresses[at], $"{path}{(last is null ? "" : "&from=" + last)}",
                received =>
                {
                    // The replica has lost the leader. Treat it like one that has failed, even if the stream begins with this message.
                    if (received.Name == "no_leader")
                    {
                        lost = Describe(received);
                        return;
                    }

                    failures.Clear();
                    (tried, lost) = (0, null);
                    if (received.Name == "gone")
                    {
                        throw new ApiException(Describe(received));
                    }

                    if (received.Data.Length > 0)
                    {
                        show(received);
                    }

                    last = received.Id ?? last;
                },
                cancellation);
            failures.Append("\n  ").Append(api.Addresses[at].GetLeftPart(UriPartial.Authority)).Append(": ").Append(lost ?? ended);
            if (++tried < api.Addresses.Count)
            {
                continue;
            }

            complain($"no replica provides the event stream; retrying{failures}");
            failures.Clear();
            tried = 0;
            await delay(Pause, cancellation);
        }
    }

    private string Describe(ServerEvent received) =>
        api.Problems.Of(ApiClient.Parse(Encoding.UTF8.GetBytes(received.Data), CliJson.Default.ProblemDocument), received.Name);
}
