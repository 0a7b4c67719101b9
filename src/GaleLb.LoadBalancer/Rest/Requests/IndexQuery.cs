using System.Globalization;
using GaleLb.Decisions.History;
using GaleLb.LoadBalancer.Local;
using GaleLb.State;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Rest.Requests;

/// <summary>Reads log indexes from a query and finds the states at these indexes.</summary>
internal static class IndexQuery
{
    public static LogIndex? Read(HttpRequest request, string key)
    {
        string text = request.Query[key].ToString();
        return text.Length == 0 ? null : Parse(key, text);
    }

    public static LogIndex Parse(string key, string text) =>
        ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out ulong value)
            ? new LogIndex(value)
            : throw Problem.BadRequest($"a log index such as 42 expected, not \"{text}\"", key);

    /// <summary>Finds the state at an index that the query must contain.</summary>
    public static ClusterState Find(HttpRequest request, string key, StateStore store) =>
        Find(Read(request, key) ?? throw Problem.BadRequest("a log index such as 42 expected", key), key, store);

    public static ClusterState Find(LogIndex index, string key, StateStore store)
    {
        StateHistory history = store.History;
        return history.Find(index)
            ?? throw (index > history.Newest ? Problem.NotYet(index, history.Newest, key) : Problem.Gone(index, history.Oldest, key));
    }
}
