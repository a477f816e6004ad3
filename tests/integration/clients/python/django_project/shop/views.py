from django.db import transaction
from django.http import JsonResponse
from django.urls import path

from .models import Order
from .tasks import charge, client


@transaction.atomic
def orders(request):
    order = Order.objects.create(email=request.POST["email"], cents=int(request.POST["cents"]))
    job = charge.job(order.id)
    transaction.on_commit(lambda: client.enqueue(job))
    if order.cents <= 0:
        transaction.set_rollback(True)
    return JsonResponse({"job": job.id})


urlpatterns = [path("orders/", orders)]
