using System.Text.Json;
using GaleLb.Api;
using GaleLb.LoadBalancer.Rest.Resources;
using GaleLb.State.Forwarding;

namespace GaleLb.LoadBalancer.Rest.Requests;

/// <summary>Counts the values of a JSON body before anything is built from them, so that too many cost no memory and little time.</summary>
internal static class RequestCounts
{
    /// <summary>Of any list or object. The rules have lower limits for most lists, and then refuse only one service or node.</summary>
    internal const int ItemsMax = 16_384;

    /// <summary>Of a whole body. The largest body has this many if each takes eight bytes.</summary>
    internal const int ValuesMax = GroupApi.BodyBytesMax / 8;

    /// <summary>The default of <see cref="Utf8JsonReader"/>, which refuses a deeper body.</summary>
    private const int DepthMax = 64;

    /// <exception cref="Problem">A list or the body has too many values.</exception>
    /// <exception cref="JsonException">The body is not JSON.</exception>
    public static void Check(ReadOnlySpan<byte> body, Type request)
    {
        Utf8JsonReader reader = new(body, new JsonReaderOptions { AllowTrailingCommas = true, MaxDepth = DepthMax });
        Span<int> items = stackalloc int[DepthMax + 2];
        (string field, int fieldItemsMax) = ("body", ItemsMax);
        for (int values = 0; reader.Read();)
        {
            int depth = reader.CurrentDepth;
            if (reader.TokenType == JsonTokenType.PropertyName && depth == 1)
            {
                field = reader.GetString()!;
                fieldItemsMax = ItemsMaxOf(request, RequestFields.Fold(field));
            }

            if (reader.TokenType is JsonTokenType.PropertyName or JsonTokenType.EndArray or JsonTokenType.EndObject)
                continue;
            items[depth + 1] = 0;
            items[depth]++;
            if (depth == 2 && items[depth] > fieldItemsMax)
                throw Problem.Invalid(RequestFields.Cut(field), $"at most {fieldItemsMax} expected");
            if (items[depth] > ItemsMax)
                throw Problem.Invalid(PathOf(field, depth, items), $"a list or an object has too many items; expected at most {ItemsMax}");
            if (++values > ValuesMax)
                throw Problem.Invalid("body", $"at most {ValuesMax} values expected in all lists and objects together");
        }
    }

    private static string PathOf(string field, int depth, Span<int> items) =>
        depth < 2 ? "body" : $"{RequestFields.Cut(field)}[{items[2] - 1}]";

    private static int ItemsMaxOf(Type request, string field) => field switch
    {
        "services" when request == typeof(GroupRequest) => ForwardingTable.ServicesMax,
        "nodes" when request == typeof(GroupRequest) => ForwardingTable.NodesMax - 1,
        _ => ItemsMax,
    };
}
