namespace GaleLb.LoadBalancer.Rest.Requests;

/// <summary>The part of a list that the query parameters <c>offset</c> and <c>limit</c> select.</summary>
internal readonly record struct ListPage(int Offset, int Limit)
{
    public static ListPage Read(HttpRequest request) => new(
        TableQuery.Number(request, "offset", otherwise: 0, int.MaxValue, least: 0),
        TableQuery.Number(request, "limit", otherwise: int.MaxValue, int.MaxValue, least: 0));

    public IEnumerable<T> Of<T>(IEnumerable<T> all) => all.Skip(Offset).Take(Limit);
}
