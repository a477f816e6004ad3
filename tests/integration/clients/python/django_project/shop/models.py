from django.db import models


class Order(models.Model):
    email = models.EmailField()
    cents = models.IntegerField()
    enqueued = models.BooleanField(default=False)


class Payment(models.Model):
    order = models.ForeignKey(Order, on_delete=models.CASCADE)
