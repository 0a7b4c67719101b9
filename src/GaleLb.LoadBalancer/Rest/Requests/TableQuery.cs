using System.Collections.Immutable;
using System.Globalization;
using System.Net;
using GaleLb.State.Forwarding;

namespace GaleLb.LoadBalancer.Rest.Requests;

/// <summary>Reads query parameters about packets and connections. A parameter that is not given is null or empty.</summary>
internal static class TableQuery
{
    public static int Number(HttpRequest request, string key, int otherwise, int most, int least = 1)
    {
        string text = request.Query[key].ToString();
        if (text.Length == 0)
            return otherwise;
        return int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int number) && number >= least && number <= most
            ? number
            : throw Problem.Invalid(key, $"\"{text}\": a number from {least} to {most} expected");
    }

    public static bool Flag(HttpRequest request, string key)
    {
        string? text = request.Query[key];
        return text is not null
            && (bool.TryParse(text, out bool value) ? value : throw Problem.Invalid(key, $"true or false expected, not \"{text}\""));
    }

    /// <summary>A range as 10.0.0.0/8, or one address.</summary>
    public static IPNetwork? Range(HttpRequest request, string key)
    {
        string text = request.Query[key].ToString();
        if (text.Length == 0)
            return null;
        if (RequestValues.ReadAddress(text) is { } one)
            return new IPNetwork(one, one.GetAddressBytes().Length * 8);
        return RequestValues.ReadAddress(text.Split('/')[0]) is not null && IPNetwork.TryParse(text, out IPNetwork network)
            ? network
            : throw Problem.Invalid(key, $"\"{text}\": an address or a network such as 10.0.0.0/8 expected");
    }

    public static Protocol? Protocol(HttpRequest request) => request.Query["protocol"].ToString() switch
    {
        "" => null,
        "tcp" => State.Forwarding.Protocol.Tcp,
        "udp" => State.Forwarding.Protocol.Udp,
        var text => throw Problem.Invalid("protocol", $"\"{text}\": \"tcp\" or \"udp\" expected"),
    };

    /// <summary>The rows of a service, one for each address.</summary>
    public static ImmutableArray<ServiceRow> Services(HttpRequest request, ForwardingTable table)
    {
        string name = request.Query["service"].ToString();
        ImmutableArray<ServiceRow> rows = [.. table.Services.Where(s => s.Name == name)];
        return name.Length == 0 || !rows.IsEmpty ? rows : throw Problem.NotFound("service", name);
    }

    public static NodeRow? Node(HttpRequest request, ForwardingTable table)
    {
        string name = request.Query["node"].ToString();
        return name.Length == 0
            ? null
            : table.Nodes.Where(n => n.Name == name).Present().FirstOrDefault() ?? throw Problem.NotFound("node", name);
    }

    /// <summary>Returns the index of that node's second address; null if there is none.</summary>
    public static NodeIndex? SecondOfNode(HttpRequest request, ForwardingTable table) =>
        Node(request, table) is { } node ? table.Nodes.FirstOrDefault(row => row.SecondOf == node.Index)?.Index : null;

    public static string? Word(HttpRequest request, string key, ImmutableArray<string> known)
    {
        string text = request.Query[key].ToString();
        if (text.Length == 0)
            return null;
        return known.Contains(text) ? text : throw Problem.Invalid(key, $"\"{text}\": one of {string.Join(", ", known)} expected");
    }
}
