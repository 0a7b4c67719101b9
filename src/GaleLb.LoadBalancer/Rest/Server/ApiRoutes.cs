using GaleLb.Api;

namespace GaleLb.LoadBalancer.Rest.Server;

/// <summary>
/// Maps handlers to endpoints. Handlers can be added only here, so every endpoint is in the OpenAPI document, and waits for its turn.
/// </summary>
internal sealed class ApiRoutes(IEndpointRouteBuilder routes, RequestThreads threads)
{
    // HEAD is handled like GET, and the server omits the body (RFC 9110, section 9.3.2).
    private static readonly string[] Reading = [HttpMethods.Get, HttpMethods.Head];

    public void Map(ApiEndpoint endpoint, Func<HttpRequest, IResult> handler) =>
        Map(endpoint, request => Task.FromResult(handler(request)));

    public void Map(ApiEndpoint endpoint, Func<HttpRequest, Task<IResult>> handler) => routes.MapMethods(
        endpoint.Path, endpoint.IsWrite ? [endpoint.Method] : Reading,
        async context =>
        {
            try
            {
                if (threads.Of(endpoint) is { } queue)
                    await queue.AnswerAsync(context, handler);
                else
                    await (await handler(context.Request)).ExecuteAsync(context);
            }
            catch (Problem problem) when (!context.Response.HasStarted)
            {
                await problem.ExecuteAsync(context);
            }
        });

    /// <param name="handler">Also receives the parameter of the path.</param>
    public void Map(ApiEndpoint endpoint, Func<HttpRequest, string, Task<IResult>> handler) => Map(endpoint, request =>
        request.RouteValues[endpoint.PathParameter!] is string value
            ? handler(request, value)
            : Task.FromResult<IResult>(Problem.BadRequest($"A name is missing at the end of {request.Path}.")));
}
